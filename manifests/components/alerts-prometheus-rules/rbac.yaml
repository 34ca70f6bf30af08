apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-prometheus-rules
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/part-of: rollcall
    app.kubernetes.io/component: aggregator
rules:
- apiGroups: [monitoring.coreos.com]
  resources: [prometheusrules]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rollcall-prometheus-rules
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/part-of: rollcall
    app.kubernetes.io/component: aggregator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rollcall-prometheus-rules
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: rollcall
