{{- include "rollcall.values" . -}}
{{- if .Values.grafana.enabled }}
{{- if not .Values.aggregator.loopback }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-grafana-datasource
  namespace: {{ include "rollcall.grafanaNamespace" . }}
  labels:
    {{- include "rollcall.labels" (list . "") | nindent 4 }}
    grafana_datasource: "1"
data:
  rollcall.yaml: |
    {{- $source := .Files.Get "files/grafana/datasource.yaml" }}
    {{- $source = replace "rollcall-aggregator.rollcall:" (printf "rollcall-aggregator.%s:" .Release.Namespace) $source }}
    {{- /* Grafana derives $__rate_interval from this, and a shorter window may hold too few scrapes. */}}
    {{- if .Values.scrape.enabled }}
    {{- $source = replace "15s # the sampling interval" (.Values.scrape.interval | default "30s") $source }}
    {{- end }}
    {{- $source | nindent 4 }}
---
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-grafana-dashboards
  namespace: {{ include "rollcall.grafanaNamespace" . }}
  labels:
    {{- include "rollcall.labels" (list . "") | nindent 4 }}
    grafana_dashboard: "1"
data:
  {{- range $path, $_ := .Files.Glob "files/grafana/*.json" }}
  rollcall-{{ base $path }}: |
    {{- $.Files.Get $path | nindent 4 }}
  {{- end }}
{{- end }}
