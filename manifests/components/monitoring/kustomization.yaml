# PodMonitors for the Prometheus operator, and a NetworkPolicy for scraping. To allow the
# namespace of Prometheus:
#   kubectl label namespace NAME rollcall-metrics/scraper=true
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
- podmonitors.yaml
- networkpolicy.yaml
- service.yaml
