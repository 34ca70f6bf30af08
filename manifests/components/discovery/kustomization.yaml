# Adds the labels by which Headlamp and Lens find a Prometheus: see docs/clients.md. They
# are optional, because both might then prefer Rollcall to an existing Prometheus.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- patch: |-
    apiVersion: v1
    kind: Service
    metadata:
      name: rollcall-aggregator
      namespace: rollcall
      labels:
        headlamp-prometheus: "true"
        # Lens looks for the labels of the Prometheus chart's Service.
        app: prometheus
        component: server
        heritage: Helm
