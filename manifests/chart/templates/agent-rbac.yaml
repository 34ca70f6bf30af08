{{- include "rollcall.values" . -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: rollcall-agent
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "agent") | nindent 4 }}
  {{- with .Values.agent.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false # each pod opts in
---
# For the kubelet's Summary API. nodes/proxy would also allow exec into containers.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-agent
  labels:
    {{- include "rollcall.labels" (list . "agent") | nindent 4 }}
rules:
- apiGroups: [""]
  resources: [nodes/stats{{ if .Values.sources.kubeletMetrics }}, nodes/metrics{{ end }}]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rollcall-agent
  labels:
    {{- include "rollcall.labels" (list . "agent") | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rollcall-agent
subjects:
- kind: ServiceAccount
  name: rollcall-agent
  namespace: {{ .Release.Namespace }}
