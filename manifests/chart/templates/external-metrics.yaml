{{- include "rollcall.values" . -}}
{{- /*
Another provider may have overwritten the release's APIService. Helm would still delete it when it leaves
the release. An annotation of the ClusterRole records whether the installed revision has the APIService.
*/}}
{{- if not (and .Values.externalMetrics.enabled .Values.externalMetrics.apiService.create) }}
  {{- $role := lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "rollcall-external-metrics" }}
  {{- if dig "metadata" "annotations" "rollcall-metrics/has-apiservice" "" $role }}
    {{- $name := "v1beta1.external.metrics.k8s.io" }}
    {{- $live := lookup "apiregistration.k8s.io/v1" "APIService" "" $name }}
    {{- $service := include "rollcall.serviceOf" $live }}
    {{- $foreign := and $live (ne $service (printf "%s/rollcall-metrics-api" .Release.Namespace)) }}
    {{- $kept := eq (dig "metadata" "annotations" "helm.sh/resource-policy" "" $live) "keep" }}
    {{- if and $foreign (not $kept) }}
      {{- fail (printf `

APIService %s names %s, but is still part of this release, so this upgrade would delete it.
To keep it, run this command, and upgrade again:
  kubectl annotate apiservice %s helm.sh/resource-policy=keep
` $name $service $name) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if .Values.externalMetrics.enabled }}
# The rights needed to serve external.metrics.k8s.io, in addition to those of rollcall-metrics-api.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-external-metrics
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
  {{- if and .Values.externalMetrics.apiService.create (include "rollcall.connected" .) }}
  annotations:
    rollcall-metrics/has-apiservice: "true"
  {{- end }}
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
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rollcall-external-metrics
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: {{ .Release.Namespace }}
---
# A user who may view a namespace may read its external metrics. Kubernetes already grants this
# right to the controller of HorizontalPodAutoscalers.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-external-metrics-reader
  labels:
    {{- include "rollcall.labels" (list . "") | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [external.metrics.k8s.io]
  resources: ["*"]
  verbs: [list]
{{- end }}
