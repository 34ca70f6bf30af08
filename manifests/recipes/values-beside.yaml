# Rollcall beside metrics-server and Prometheus. It changes neither, and sends no messages.

# The authenticated port, for teams and for an Ingress. metrics-server keeps serving kubectl top.
metricsApi:
  enabled: true
  apiService:
    create: false

# Alerts appear on the page and in kubectl rollcall alerts.
alerts:
  enabled: true

# CPU throttling and disk I/O of containers.
sources:
  kubeletMetrics: true
