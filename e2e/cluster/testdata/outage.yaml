# An application whose alert ends and fires again in the last part of TestAlerts.
apiVersion: v1
kind: List
items:
- apiVersion: v1
  kind: Pod
  metadata:
    name: queue
    namespace: market
    labels: {app: gauge}
    annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080"}
  spec:
    nodeSelector: {kubernetes.io/hostname: node-1}
    containers:
    - name: app
      image: rollcall.test/workload:test
      args: [load, --load=150]
      resources: {requests: {cpu: 50m}} # Other pods of its node must not delay a scrape.

- apiVersion: monitoring.coreos.com/v1
  kind: PrometheusRule
  metadata: {name: team, namespace: market}
  spec:
    groups:
    - name: team
      interval: 30s
      rules:
      - alert: QueueIsLong
        expr: max by (namespace, pod) (web_queue_length) > 100
