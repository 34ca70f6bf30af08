# The Dashboard sends its requests through the API server's service proxy. Its own manifests
# grant that too, but may stop doing so when the scraper is removed. A subject that does not
# exist is ignored.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rollcall-dashboard
  namespace: kubernetes-dashboard
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: dashboard-forwarder
    app.kubernetes.io/part-of: rollcall
rules:
- apiGroups: [""]
  resources: [services/proxy]
  resourceNames:
  - kubernetes-dashboard-metrics-scraper
  - http:kubernetes-dashboard-metrics-scraper
  - dashboard-metrics-scraper
  - http:dashboard-metrics-scraper
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rollcall-dashboard
  namespace: kubernetes-dashboard
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: dashboard-forwarder
    app.kubernetes.io/part-of: rollcall
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: rollcall-dashboard
subjects:
- kind: ServiceAccount
  name: kubernetes-dashboard-api # chart 7.x
  namespace: kubernetes-dashboard
- kind: ServiceAccount
  name: kubernetes-dashboard # 2.x
  namespace: kubernetes-dashboard
