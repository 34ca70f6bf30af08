{{/*
The kinds of the Prometheus operator that aggregators would watch, but that the cluster lacks.
The chart has no CRDs, because deleting one deletes the objects of all applications.
*/}}
{{- define "rollcall.absentKinds" -}}
{{- $watched := list }}
{{- if .Values.scrape.enabled }}
  {{- $watched = list "v1/ServiceMonitor" "v1/PodMonitor" "v1/Probe" "v1alpha1/ScrapeConfig" }}
{{- end }}
{{- if .Values.alerts.prometheusRules }}
  {{- $watched = append $watched "v1/PrometheusRule" }}
{{- end }}
{{- $absent := list }}
{{- range $watched }}
  {{- if not ($.Capabilities.APIVersions.Has (print "monitoring.coreos.com/" .)) }}
    {{- $absent = append $absent (base .) }}
  {{- end }}
{{- end }}
{{- if and $absent (include "rollcall.connected" .) }}{{ join ", " $absent }}{{ end }}
{{- end }}
