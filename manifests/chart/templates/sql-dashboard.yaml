{{- include "rollcall.values" . -}}
{{- if .Values.database.dashboard }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-sql-datasource
  namespace: {{ include "rollcall.grafanaNamespace" . }}
  labels:
    {{- include "rollcall.labels" (list . "") | nindent 4 }}
    grafana_datasource: "1"
data:
  rollcall-sql.yaml: |
    {{- .Files.Get "files/sql-dashboard/datasource.yaml" | nindent 4 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-sql-dashboard
  namespace: {{ include "rollcall.grafanaNamespace" . }}
  labels:
    {{- include "rollcall.labels" (list . "") | nindent 4 }}
    grafana_dashboard: "1"
data:
  rollcall-sql.json: |
    {{- .Files.Get "files/sql-dashboard/dashboard.json" | nindent 4 }}
{{- end }}
