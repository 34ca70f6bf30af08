# While this names their Service, aggregators keep their CA in spec.caBundle and turn off
# spec.insecureSkipTLSVerify, which metrics-server's manifest turns on. Both are omitted
# here. The API server drops a false value, which Argo CD would report as a permanent
# difference.
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata:
  name: v1beta1.metrics.k8s.io
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
spec:
  group: metrics.k8s.io
  version: v1beta1
  groupPriorityMinimum: 100
  versionPriority: 100
  service:
    name: rollcall-metrics-api
    namespace: rollcall
    port: 443
