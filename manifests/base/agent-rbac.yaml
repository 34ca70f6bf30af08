apiVersion: v1
kind: ServiceAccount
metadata:
  name: rollcall-agent
  namespace: rollcall
  labels:
    app.kubernetes.io/component: agent
automountServiceAccountToken: false # each pod opts in
---
# For the kubelet's Summary API. nodes/proxy would also allow exec into containers.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-agent
  labels:
    app.kubernetes.io/component: agent
rules:
- apiGroups: [""]
  resources: [nodes/stats]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rollcall-agent
  labels:
    app.kubernetes.io/component: agent
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rollcall-agent
subjects:
- kind: ServiceAccount
  name: rollcall-agent
  namespace: rollcall
