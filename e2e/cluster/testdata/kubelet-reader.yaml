# Prometheus reads the kubelets' metrics as this account.
apiVersion: v1
kind: List
items:
- apiVersion: v1
  kind: ServiceAccount
  metadata: {name: kubelet-reader, namespace: default}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  metadata: {name: kubelet-reader}
  rules: [{apiGroups: [""], resources: [nodes/metrics], verbs: [get]}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  metadata: {name: kubelet-reader}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: kubelet-reader}
  subjects: [{kind: ServiceAccount, name: kubelet-reader, namespace: default}]
