# The starts of pending and firing alerts. Aggregators write the data of this ConfigMap and the
# next. It is omitted here so that an update preserves it. kubectl replace would delete it:
# pending alerts would start again, and firing ones would be reported again.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-alerts
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/part-of: rollcall
    app.kubernetes.io/component: aggregator
---
# The direct messages that were sent, and those that wait.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-notifications
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/part-of: rollcall
    app.kubernetes.io/component: aggregator
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rollcall-alerts
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/part-of: rollcall
    app.kubernetes.io/component: aggregator
rules:
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [rollcall-alerts, rollcall-notifications]
  verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rollcall-alerts
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/part-of: rollcall
    app.kubernetes.io/component: aggregator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: rollcall-alerts
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: rollcall
