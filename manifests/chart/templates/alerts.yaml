{{- include "rollcall.values" . -}}
{{- if .Values.alerts.enabled }}
# The starts of pending and firing alerts. Aggregators write the data of this ConfigMap and the
# next. It is omitted here so that an update preserves it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-alerts
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
---
# The direct messages that were sent, and those that wait.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-notifications
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rollcall-alerts
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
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
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: rollcall-alerts
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: {{ .Release.Namespace }}
{{- end }}
{{- if .Values.alerts.prometheusRules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-prometheus-rules
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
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
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rollcall-prometheus-rules
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: {{ .Release.Namespace }}
{{- end }}
{{- if .Values.alerts.rules }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-chart-rules
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
data:
  rules.yaml: {{ dict "groups" .Values.alerts.rules | toYaml | quote }}
{{- end }}
