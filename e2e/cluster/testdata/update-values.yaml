# The values of updateFromRelease.
image: {registry: rollcall.test}
metricsApi: {enabled: true}
sources: {host: true, kubeletMetrics: true}
scrape: {enabled: true, annotations: true}
customMetrics: {enabled: true}
alerts:
  secret: rollcall-notify
  rules:
  - name: shop
    rules:
    - {alert: ShopIsOpen, expr: 'count by (namespace) (kube_pod_info{namespace="shop"})', labels: {severity: warning}}
