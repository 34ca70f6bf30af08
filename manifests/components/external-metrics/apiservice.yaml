# Aggregators write the CA, as in the component metrics-api.
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata:
  name: v1beta1.external.metrics.k8s.io
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
spec:
  group: external.metrics.k8s.io
  version: v1beta1
  groupPriorityMinimum: 100
  versionPriority: 100
  service:
    name: rollcall-metrics-api
    namespace: rollcall
    port: 443
