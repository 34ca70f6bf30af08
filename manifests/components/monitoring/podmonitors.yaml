apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: rollcall-agent
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: agent
    app.kubernetes.io/part-of: rollcall
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: agent
  podMetricsEndpoints:
  - port: metrics
    interval: 30s
    relabelings:
    - sourceLabels: [__meta_kubernetes_pod_node_name]
      targetLabel: node
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: rollcall-aggregator
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: aggregator
  podMetricsEndpoints:
  - port: metrics
    interval: 30s
---
# The usage of nodes, pods and containers, named as in the kubelet's /metrics/resource and
# /metrics/cadvisor: see docs/beside-prometheus.md. Omit this if Prometheus scrapes the kubelets.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: rollcall-resource
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: agent
    app.kubernetes.io/part-of: rollcall
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: agent
  podMetricsEndpoints:
  - port: metrics
    path: /metrics/resource
    interval: 30s
    honorLabels: true
    # Samples have timestamps. Without this, a pod that has ended counts for five more minutes.
    trackTimestampsStaleness: true
    relabelings:
    # Use the node as the instance, so that series continue when its agent is replaced.
    - sourceLabels: [__meta_kubernetes_pod_node_name]
      targetLabel: instance
    # Do not label the node's own series with the agent's pod.
    - action: labeldrop
      regex: namespace|pod|container
