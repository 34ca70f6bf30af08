{{/* The lines of the notes that list the main features that are off, with the values that turn them on. */}}
{{- define "rollcall.off" -}}
{{- $v := .Values }}
{{- $off := list }}
{{- if not $v.metricsApi.enabled }}
  {{- $off = append $off (list "kubectl top and autoscalers" "metricsApi.enabled=true (if you have no metrics-server)") }}
{{- end }}
{{- if not (include "rollcall.authenticatedPort" .) }}
  {{- $off = append $off (list "authenticated access for teams" "metricsApi.enabled=true,metricsApi.apiService.create=false") }}
{{- end }}
{{- if not $v.alerts.enabled }}
  {{- $off = append $off (list "alerts on the page" "alerts.enabled=true") }}
{{- end }}
{{- if not (or $v.alerts.secret $v.alerts.alertmanagers) }}
  {{- $off = append $off (list "messages about alerts" "alerts.secret=NAME (a Secret with the receivers' URLs)") }}
{{- end }}
{{- if not $v.alerts.prometheusRules }}
  {{- $off = append $off (list "rules in PrometheusRule objects" "alerts.prometheusRules=true") }}
{{- end }}
{{- if not $v.states.enabled }}
  {{- $off = append $off (list "events, workloads and limits" "states.enabled=true") }}
{{- end }}
{{- if not $v.sources.kubeletMetrics }}
  {{- $off = append $off (list "CPU throttling and disk I/O" "sources.kubeletMetrics=true") }}
{{- end }}
{{- if not $v.sources.proc }}
  {{- $off = append $off (list "CPU modes and load of nodes" "sources.proc=true") }}
{{- end }}
{{- /* OpenShift does not allow its hostPath volume. */}}
{{- if not (or $v.sources.host $v.openShift) }}
  {{- $off = append $off (list "file systems and networks of nodes" "sources.host=true") }}
{{- end }}
{{- if not $v.scrape.enabled }}
  {{- $off = append $off (list "metrics of applications" "scrape.enabled=true") }}
{{- end }}
{{- if not $v.customMetrics.enabled }}
  {{- $off = append $off (list "autoscaling on custom metrics" "customMetrics.enabled=true (if you have no prometheus-adapter)") }}
{{- end }}
{{- if not $v.externalMetrics.enabled }}
  {{- $off = append $off (list "autoscaling on external metrics" "externalMetrics.enabled=true (if you have no KEDA or adapter)") }}
{{- end }}
{{- if le (include "rollcall.retentionHours" . | int) 24 }}
  {{- $off = append $off (list "more than a day of history" "retention=14d") }}
{{- end }}
{{- if not $v.agentless.enabled }}
  {{- $off = append $off (list "Windows and virtual nodes" "agentless.enabled=true") }}
{{- end }}
{{- if not $v.grafana.enabled }}
  {{- $off = append $off (list "dashboards for Grafana" "grafana.enabled=true") }}
{{- end }}
{{- if not (include "rollcall.externalURL" .) }}
  {{- $port := include "rollcall.authenticatedPort" . | empty | ternary ",metricsApi.enabled=true,metricsApi.apiService.create=false" "" }}
  {{- $off = append $off (list "a URL for the page and for links" (print "ingress.enabled=true,ingress.host=HOST" $port)) }}
{{- end }}
{{- range $off }}
   {{ printf "%-36s%s" (first .) (last .) }}
{{- end }}
{{- end }}
