# Deployments that are scaled on custom and external metrics. A load of 100 meets each autoscaler's target.
apiVersion: v1
kind: List
items:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: counter, namespace: market}
  spec:
    selector: {matchLabels: {app: counter}}
    template:
      metadata: {labels: {app: counter, monitor: pods}}
      spec: &pod
        nodeSelector: {kubernetes.io/hostname: node-1}
        terminationGracePeriodSeconds: 1
        containers:
        - name: app
          image: rollcall.test/workload:test
          args: [load, --load=10]
          ports: [{name: http, containerPort: 8080}]
          resources: {requests: {cpu: 50m}} # Other pods of its node must not delay a scrape.
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: counter, namespace: market}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: counter}
    maxReplicas: 3
    behavior: &behavior {scaleDown: {stabilizationWindowSeconds: 0}}
    metrics:
    - type: Pods
      pods:
        # Without the selector, the rate would always exceed the target.
        metric: {name: web_requests, selector: {matchLabels: {handler: checkout}}}
        target: {type: AverageValue, averageValue: "100"}

- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: gauge, namespace: market}
  spec:
    selector: {matchLabels: {app: gauge}}
    template:
      metadata: {labels: {app: gauge, monitor: pods}}
      spec: *pod
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: gauge, namespace: market}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: gauge}
    maxReplicas: 3
    behavior: *behavior
    metrics:
    - type: Pods
      pods:
        metric: {name: web_queue_length}
        target: {type: AverageValue, averageValue: "100"}

- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: quantile, namespace: market}
  spec:
    selector: {matchLabels: {app: quantile}}
    template:
      metadata: {labels: {app: quantile, monitor: pods}}
      spec: *pod
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: quantile, namespace: market}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: quantile}
    maxReplicas: 3
    behavior: *behavior
    metrics:
    - type: Pods
      pods:
        metric: {name: "pod:web_request_duration_seconds:p50"}
        target: {type: AverageValue, averageValue: 100m}

- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: object, namespace: market}
  spec:
    selector: {matchLabels: {app: object}}
    template:
      metadata: {labels: {app: object}}
      spec: *pod
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: object, namespace: market}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: object}
    maxReplicas: 3
    behavior: *behavior
    metrics:
    - type: Object
      object:
        describedObject: {apiVersion: v1, kind: Service, name: front}
        metric: {name: web_requests_per_second, selector: {matchLabels: {handler: checkout}}}
        target: {type: AverageValue, averageValue: "100"}

- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: misspelt, namespace: market}
  spec:
    selector: {matchLabels: {app: misspelt}}
    template:
      metadata: {labels: {app: misspelt, monitor: pods}}
      spec: *pod
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: misspelt, namespace: market}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: misspelt}
    maxReplicas: 3
    behavior: *behavior
    metrics:
    - type: Pods
      pods:
        metric: {name: web_queue_lengh}
        target: {type: AverageValue, averageValue: "100"}

- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: broker, namespace: market}
  spec:
    selector: {matchLabels: {app: broker}}
    template:
      metadata: {labels: {app: broker, monitor: pods, queue: orders}}
      spec:
        nodeSelector: {kubernetes.io/hostname: node-1}
        terminationGracePeriodSeconds: 1
        containers:
        - name: app
          image: rollcall.test/workload:test
          args: [load, --load=0]
          ports: [{name: http, containerPort: 8080}]
          resources: {requests: {cpu: 50m}}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: worker, namespace: market}
  spec:
    selector: {matchLabels: {app: worker}}
    template:
      metadata: {labels: {app: worker}}
      spec: *pod
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: worker, namespace: market}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: worker}
    minReplicas: 0
    maxReplicas: 3
    behavior: *behavior
    metrics:
    - type: External
      external:
        # Without the selector, the queues of the other pods would keep the sum above zero.
        metric: {name: web_queue_length, selector: {matchLabels: {queue: orders}}}
        target: {type: AverageValue, averageValue: "100"}

- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: overloaded, namespace: market}
  spec:
    replicas: 2
    selector: {matchLabels: {app: overloaded}}
    template:
      metadata: {labels: {app: overloaded}}
      spec: *pod
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: overloaded, namespace: market}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: overloaded}
    minReplicas: 2
    maxReplicas: 3
    behavior: *behavior
    metrics:
    - type: Object
      object:
        describedObject: {apiVersion: v1, kind: Service, name: overloaded}
        metric: {name: web_requests_per_second, selector: {matchLabels: {handler: checkout}}}
        target: {type: AverageValue, averageValue: "100"}
- apiVersion: v1
  kind: Service
  metadata: {name: overloaded, namespace: market, labels: {app: overloaded}}
  spec:
    selector: {app: overloaded}
    ports: [{name: http, port: 80, targetPort: http}]
- apiVersion: monitoring.coreos.com/v1
  kind: ServiceMonitor
  metadata: {name: overloaded, namespace: market}
  spec:
    selector: {matchLabels: {app: overloaded}}
    endpoints: [{port: http, interval: 15s}]

- apiVersion: monitoring.coreos.com/v1
  kind: PodMonitor
  metadata: {name: web, namespace: market}
  spec:
    selector: {matchLabels: {monitor: pods}}
    podTargetLabels: [queue]
    podMetricsEndpoints: [{port: http, interval: 15s}]
- apiVersion: v1
  kind: Service
  metadata: {name: front, namespace: market, labels: {app: object}}
  spec:
    selector: {app: object}
    ports: [{name: http, port: 80, targetPort: http}]
- apiVersion: monitoring.coreos.com/v1
  kind: ServiceMonitor
  metadata: {name: front, namespace: market}
  spec:
    selector: {matchLabels: {app: object}}
    endpoints: [{port: http, interval: 15s}]
- apiVersion: monitoring.coreos.com/v1
  kind: PrometheusRule
  metadata: {name: web, namespace: market}
  spec:
    groups:
    - name: web
      interval: 15s
      rules:
      - record: pod:web_request_duration_seconds:p50
        expr: histogram_quantile(0.5, sum by (namespace, pod, le) (rate(web_request_duration_seconds_bucket[1m])))
