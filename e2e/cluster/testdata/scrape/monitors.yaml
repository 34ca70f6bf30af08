# The monitors that both Rollcall and Prometheus scrape.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: apiserver, namespace: kube-system}
spec:
  jobLabel: component
  namespaceSelector: {matchNames: [default]}
  selector: {matchLabels: {component: apiserver, provider: kubernetes}}
  endpoints:
  - port: https
    scheme: https
    interval: 15s
    bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
    tlsConfig: {caFile: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt, serverName: kubernetes}
    metricRelabelings:
    # The API server writes le="2", so this rule matches only after le is normalized.
    - {action: drop, sourceLabels: [__name__, le], regex: '.+_duration_seconds_bucket;(0\.[468]|[23468]\.0)'}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: coredns, namespace: kube-system}
spec:
  jobLabel: jobLabel
  namespaceSelector: {matchNames: [kube-system]}
  selector: {matchLabels: {app: coredns-metrics}}
  endpoints:
  - port: http-metrics
    interval: 15s
    bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: checkout, namespace: shop}
spec:
  jobLabel: app.kubernetes.io/name
  targetLabels: [app.kubernetes.io/part-of]
  podTargetLabels: [version]
  namespaceSelector: {matchNames: [shop]}
  selector: {matchLabels: {app.kubernetes.io/name: checkout}}
  endpoints:
  - port: metrics
    path: /metrics
    interval: 15s
    scrapeTimeout: 10s
    relabelings:
    - {sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: node}
    - {action: labelmap, regex: __meta_kubernetes_service_annotation_example_com_(.+)}
    metricRelabelings:
    - {action: drop, sourceLabels: [__name__], regex: .+_debug_info}
    - {sourceLabels: [code], regex: (.).., targetLabel: class, replacement: '${1}xx'}
