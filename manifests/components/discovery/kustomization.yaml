# The labels by which Headlamp and Lens find a Prometheus: docs/prometheus.md. They are not in
# the base, because both might then prefer Rollcall to a Prometheus that the cluster has.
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
        # Lens, which takes it for the Service of Prometheus' chart
        app: prometheus
        component: server
        heritage: Helm
