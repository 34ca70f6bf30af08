# The Service names that the Dashboard requests through the API server's proxy. It does not
# name a port, so the port must be unnamed.

# Chart 7.x, with a release called kubernetes-dashboard; and 3.0.0-alpha0.
apiVersion: v1
kind: Service
metadata:
  name: kubernetes-dashboard-metrics-scraper
  namespace: kubernetes-dashboard
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: dashboard-forwarder
    app.kubernetes.io/part-of: rollcall
spec:
  selector:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: dashboard-forwarder
  ports:
  - port: 8000
    targetPort: 8000
    protocol: TCP
---
# 2.x, installed from its manifests.
apiVersion: v1
kind: Service
metadata:
  name: dashboard-metrics-scraper
  namespace: kubernetes-dashboard
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: dashboard-forwarder
    app.kubernetes.io/part-of: rollcall
spec:
  selector:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: dashboard-forwarder
  ports:
  - port: 8000
    targetPort: 8000
    protocol: TCP
