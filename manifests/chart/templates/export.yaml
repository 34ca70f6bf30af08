{{- include "rollcall.values" . -}}
{{- if .Values.remoteWrite.export.enabled }}
# Which aggregator exports, and how far it is. Aggregators write the data. It is omitted here so
# that an update preserves it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-export
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rollcall-export
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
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
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: rollcall-export
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: {{ .Release.Namespace }}
{{- end }}
