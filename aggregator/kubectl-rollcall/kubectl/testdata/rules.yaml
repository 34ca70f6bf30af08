apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {name: cart, namespace: shop}
spec:
  groups:
  - name: cart
    interval: 30s
    labels: {team: shop}
    rules:
    - {record: "pod:memory", expr: max by (pod) (container_memory_working_set_bytes)}
    - {record: "etcd:leaders", expr: sum(etcd_server_has_leader)}
    - {alert: Large, expr: "pod:memory > 4e8", for: 5m, annotations: {summary: "<{{ $value }}>"}}
    - {alert: NoLeader, expr: "etcd:leaders == 0"}
