# PodMonitors for the Prometheus operator, and a NetworkPolicy for scraping. To allow the
# namespace of Prometheus:
#   kubectl label namespace NAME rollcall-metrics/scraper=true
#
# Prometheus can then scrape Rollcall's own metrics, and those of nodes and pods. The component
# needs the CRDs of the Prometheus operator.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
- podmonitors.yaml
- networkpolicy.yaml
- service.yaml
