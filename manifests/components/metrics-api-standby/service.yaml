# The API server connects to this Service. Its name must match the aggregators' certificates
# (--resource-service).
apiVersion: v1
kind: Service
metadata:
  name: rollcall-metrics-api
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
spec:
  # Only ready aggregators receive requests, so none fails during an update. An aggregator
  # connects to the agents before it becomes ready. Without any agent it is ready after 5 s,
  # because an unavailable API breaks discovery and blocks the deletion of namespaces.
  selector:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
  ports:
  - name: https
    appProtocol: https
    port: 443
    targetPort: metrics-api
    protocol: TCP
