{{/*
The Service and the port to which an Ingress or an HTTPRoute forwards, as YAML: (list . "ingress").
Only the value unauthenticated selects port 8000. Without it, rendering fails if port 8443 is off.
*/}}
{{- define "rollcall.backend" -}}
{{- $values := (index . 0).Values }}
{{- $section := index . 1 }}
{{- $route := get $values $section }}
{{- if not $route.host }}
  {{- fail (printf "%[1]s.enabled needs %[1]s.host, such as rollcall.example.com" $section) }}
{{- end }}
{{- if $route.unauthenticated }}
  {{- if $values.aggregator.loopback }}
    {{- fail (printf "%s.unauthenticated needs port 8000, which aggregator.loopback and aggregator.hostNetwork close" $section) }}
  {{- end }}
name: rollcall-aggregator
port: 8000
{{- else }}
  {{- if not (include "rollcall.authenticatedPort" (index . 0)) }}
    {{- fail (printf `

%s.enabled needs the authenticated port. Set metricsApi.enabled=true and, if the cluster has a
metrics-server, metricsApi.apiService.create=false. See docs/ingress.md.
` $section) }}
  {{- end }}
name: rollcall-metrics-api
port: 443
{{- end }}
{{- end }}

{{/* The URL at which people reach the page, or nothing. */}}
{{- define "rollcall.externalURL" -}}
{{- if .Values.alerts.externalURL }}
  {{- .Values.alerts.externalURL }}
{{- else if .Values.ingress.enabled }}
  {{- print "https://" .Values.ingress.host }}
{{- else if .Values.httpRoute.enabled }}
  {{- print "https://" .Values.httpRoute.host }}
{{- end }}
{{- end }}
