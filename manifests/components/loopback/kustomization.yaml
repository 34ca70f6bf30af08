# Closes port 8000, which has no authentication, except for kubectl port-forward. Other
# clients can use the authenticated port of the component metrics-api.
#
# The clients of port 8000 stop working: the component dashboard, the data source of the component
# grafana, and helm test.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --listen=127.0.0.1:8000
    - op: replace
      path: /spec/template/spec/containers/0/startupProbe/httpGet/port
      value: metrics
    - op: replace
      path: /spec/template/spec/containers/0/livenessProbe/httpGet/port
      value: metrics
    - op: replace
      path: /spec/template/spec/containers/0/readinessProbe/httpGet/port
      value: metrics
