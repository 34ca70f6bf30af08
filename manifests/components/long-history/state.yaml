# Which aggregator exports, and how far it is. Aggregators write the data. It is omitted here so
# that an update preserves it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-export
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/part-of: rollcall
    app.kubernetes.io/component: aggregator
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rollcall-export
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/part-of: rollcall
    app.kubernetes.io/component: aggregator
rules:
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [rollcall-export]
  verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rollcall-export
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/part-of: rollcall
    app.kubernetes.io/component: aggregator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: rollcall-export
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: rollcall
