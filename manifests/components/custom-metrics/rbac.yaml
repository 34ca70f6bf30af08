# The rights needed to serve custom.metrics.k8s.io, in addition to those of rollcall-metrics-api.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-custom-metrics
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
rules:
# Aggregators write their CA to the APIServices, and delete them when their namespace is deleted.
- apiGroups: [apiregistration.k8s.io]
  resources: [apiservices]
  resourceNames: [v1beta1.custom.metrics.k8s.io, v1beta2.custom.metrics.k8s.io]
  verbs: [list, watch, update, delete]
# Aggregators serve a partial sum only if it reaches the autoscaler's target.
- apiGroups: [autoscaling]
  resources: [horizontalpodautoscalers]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rollcall-custom-metrics
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rollcall-custom-metrics
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: rollcall
---
# A user who may view a namespace may read its custom metrics. Kubernetes already grants this
# right to the controller of HorizontalPodAutoscalers.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-custom-metrics-reader
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/part-of: rollcall
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [custom.metrics.k8s.io]
  resources: ["*"]
  verbs: [get]
