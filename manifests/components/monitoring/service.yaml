# Replaces metrics-server-prom: see docs/beside-prometheus.md.
apiVersion: v1
kind: Service
metadata:
  name: rollcall-prometheus-compat
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
spec:
  selector:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
  ports:
  - name: http
    appProtocol: http
    port: 9100
    targetPort: 9100
    protocol: TCP
