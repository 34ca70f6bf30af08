{{/*
Completes .Values in place. Every template includes this first.

A key without a value makes Helm delete its default. For a section, such as "aggregator:" with
all its lines commented out, the defaults are restored. Other keys stay deleted, because that is
how users remove an affinity or a limit. With --reuse-values, keys that the installed chart
lacked are missing too, so templates must accept nil for every key.
*/}}
{{- define "rollcall.values" -}}
{{- range $name, $defaults := .Values.defaults }}
  {{- if not (hasKey $.Values $name) }}
    {{- $_ := set $.Values $name (deepCopy $defaults) }}
  {{- end }}
  {{- $section := get $.Values $name }}
  {{- range $key, $default := pick $defaults "apiService" "image" "podMonitor" "service" "serviceAccount" }}
    {{- if not (hasKey $section $key) }}
      {{- $_ := set $section $key (deepCopy $default) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- /* --reuse-values from a chart without copies has neither their values nor their defaults. */}}
{{- $_ := set .Values "copies" (.Values.copies | default dict) }}
{{- if kindIs "invalid" .Values.copies.count }}
  {{- $_ := set .Values.copies "count" 2 }}
{{- end }}
{{- /* The same holds for the following sections. */}}
{{- $_ := set .Values "sources" (.Values.sources | default dict) }}
{{- range $key, $default := dict "proc" true "host" false "kubeletMetrics" false }}
  {{- if kindIs "invalid" (index $.Values.sources $key) }}
    {{- $_ := set $.Values.sources $key $default }}
  {{- end }}
{{- end }}
{{- if kindIs "invalid" .Values.prometheus.podMonitor.usage }}
  {{- $_ := set .Values.prometheus.podMonitor "usage" true }}
{{- end }}
{{- $_ := set .Values "states" (.Values.states | default dict) }}
{{- if kindIs "invalid" .Values.states.enabled }}
  {{- $_ := set .Values.states "enabled" true }}
{{- end }}
{{- range list "agentless" "scrape" "customMetrics" "externalMetrics" "ingress" "httpRoute" }}
  {{- $_ := set $.Values . (get $.Values . | default dict) }}
{{- end }}
{{- $_ := set .Values.remoteWrite "export" (.Values.remoteWrite.export | default dict) }}
{{- range $section := list .Values.customMetrics .Values.externalMetrics }}
  {{- $_ := set $section "apiService" ($section.apiService | default dict) }}
  {{- if kindIs "invalid" $section.apiService.create }}
    {{- $_ := set $section.apiService "create" true }}
  {{- end }}
  {{- /* Custom and external metrics are scraped series. */}}
  {{- if $section.enabled }}
    {{- $_ := set $.Values.scrape "enabled" true }}
  {{- end }}
{{- end }}
{{- /* Each source of rules and each destination turns alerts on. */}}
{{- $alerts := .Values.alerts | default dict }}
{{- $_ := set $alerts "enabled" (or $alerts.enabled $alerts.secret $alerts.alertmanagers $alerts.rules $alerts.rulesConfigMap $alerts.prometheusRules | empty | not) }}
{{- $_ := set .Values "alerts" $alerts }}
{{- /* No NetworkPolicy protects port 8000 in the node's network. */}}
{{- $_ := set .Values.aggregator "loopback" (or .Values.aggregator.loopback .Values.aggregator.hostNetwork false) }}
{{- end }}

{{/*
"true" if lookup can read the cluster. Under helm template, and so under Argo CD, it finds nothing.
*/}}
{{- define "rollcall.connected" -}}
{{- if lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "system:discovery" }}true{{ end }}
{{- end }}

{{/*
"true" if aggregators open the authenticated port, which serves all metrics APIs.
*/}}
{{- define "rollcall.authenticatedPort" -}}
{{- if or .Values.metricsApi.enabled .Values.customMetrics.enabled .Values.externalMetrics.enabled }}true{{ end }}
{{- end }}
