# The rights needed to serve external.metrics.k8s.io, in addition to those of rollcall-metrics-api.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-external-metrics
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
rules:
# Aggregators write their CA to the APIService, and delete it when their namespace is deleted.
- apiGroups: [apiregistration.k8s.io]
  resources: [apiservices]
  resourceNames: [v1beta1.external.metrics.k8s.io]
  verbs: [list, watch, update, delete]
# Aggregators serve a partial sum only if it reaches the autoscaler's target.
- apiGroups: [autoscaling]
  resources: [horizontalpodautoscalers]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rollcall-external-metrics
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rollcall-external-metrics
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: rollcall
---
# A user who may view a namespace may read its external metrics. Kubernetes already grants this
# right to the controller of HorizontalPodAutoscalers.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-external-metrics-reader
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/part-of: rollcall
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [external.metrics.k8s.io]
  resources: ["*"]
  verbs: [list]
