# The values of TestUpdateFromRelease. The history is in an emptyDir, so each update moves it between agents.
image: {registry: rollcall.test}
metricsApi: {enabled: true}
sources: {host: true, kubeletMetrics: true}
alerts:
  secret: rollcall-notify
  rules:
  - name: shop
    rules:
    - {alert: ShopIsOpen, expr: 'count by (namespace) (kube_pod_info{namespace="shop"})', labels: {severity: warning}}
