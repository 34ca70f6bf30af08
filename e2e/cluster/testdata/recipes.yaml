# What a cluster with kube-prometheus-stack has: an application with its monitor, and rules for the whole cluster.
apiVersion: v1
kind: List
items:
- apiVersion: v1
  kind: Pod
  metadata: {name: checkout, namespace: shop, labels: {app: checkout}}
  spec:
    containers:
    - name: app
      image: rollcall.test/workload:test
      args: [export, --prefix=shop]
      ports: [{name: http, containerPort: 8080}]
      resources: {limits: {cpu: 100m}}
- apiVersion: monitoring.coreos.com/v1
  kind: PodMonitor
  metadata: {name: checkout, namespace: shop}
  spec:
    jobLabel: app
    selector: {matchLabels: {app: checkout}}
    podMetricsEndpoints: [{port: http, interval: 15s}]
- apiVersion: monitoring.coreos.com/v1
  kind: PrometheusRule
  metadata: {name: cluster, namespace: monitoring}
  spec:
    groups:
    - name: cluster
      rules:
      - {alert: ClusterHasNodes, expr: count(kube_node_info), labels: {severity: warning}}
      - {alert: ClusterHasPods, expr: count(kube_pod_info), labels: {severity: info}}
