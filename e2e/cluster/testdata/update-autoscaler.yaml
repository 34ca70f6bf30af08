# A Deployment that is scaled on a custom metric. A load of 100 meets the autoscaler's target.
apiVersion: apps/v1
kind: Deployment
metadata: {name: gauge, namespace: market}
spec:
  selector: {matchLabels: {app: gauge}}
  template:
    metadata:
      labels: {app: gauge}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080"}
    spec:
      nodeSelector: {kubernetes.io/hostname: node-1}
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: rollcall.test/workload:test
        args: [load, --load=10]
        ports: [{name: http, containerPort: 8080}]
        resources: {requests: {cpu: 50m}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: gauge, namespace: market}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: gauge}
  maxReplicas: 3
  behavior: {scaleDown: {stabilizationWindowSeconds: 0}}
  metrics:
  - type: Pods
    pods:
      metric: {name: web_queue_length}
      target: {type: AverageValue, averageValue: "100"}
