# Aggregators send this account's token to kubelets. A node chooses the address that receives
# the token, so the account must have no other rights.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: rollcall-kubelet-reader
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
automountServiceAccountToken: false # no pod uses it
---
# For the kubelet's Summary API. nodes/proxy would also allow exec into containers.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-kubelet-reader
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
rules:
- apiGroups: [""]
  resources: [nodes/stats]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rollcall-kubelet-reader
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rollcall-kubelet-reader
subjects:
- kind: ServiceAccount
  name: rollcall-kubelet-reader
  namespace: rollcall
---
# Aggregators may request tokens of that account only.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rollcall-agentless
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
rules:
- apiGroups: [""]
  resources: [serviceaccounts/token]
  resourceNames: [rollcall-kubelet-reader]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rollcall-agentless
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: rollcall-agentless
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: rollcall
