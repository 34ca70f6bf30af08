apiVersion: v1
kind: ServiceAccount
metadata:
  name: rollcall-aggregator
  namespace: rollcall
  labels:
    app.kubernetes.io/component: aggregator
automountServiceAccountToken: false # each pod opts in
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-aggregator
  labels:
    app.kubernetes.io/component: aggregator
rules:
# To list the nodes that should have samples, and to place copies by their zones and states.
- apiGroups: [""]
  resources: [nodes]
  verbs: [list, watch]
# To verify the token of an agent that requests a certificate.
- apiGroups: [authentication.k8s.io]
  resources: [tokenreviews]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rollcall-aggregator
  labels:
    app.kubernetes.io/component: aggregator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rollcall-aggregator
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: rollcall
---
# Only these objects. The manifests create them, so aggregators do not need to.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rollcall-aggregator
  namespace: rollcall
  labels:
    app.kubernetes.io/component: aggregator
rules:
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [rollcall-authority, rollcall-gossip]
  verbs: [get, list, watch, update]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [rollcall-trust, rollcall-register]
  verbs: [get, update]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [rollcall-trust]
  verbs: [list, watch]
# To find the nodes on which an agent should run. Aggregators select by metadata.name, so
# resourceNames also covers list and watch.
- apiGroups: [apps]
  resources: [daemonsets]
  resourceNames: [rollcall-agent]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rollcall-aggregator
  namespace: rollcall
  labels:
    app.kubernetes.io/component: aggregator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: rollcall-aggregator
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: rollcall
