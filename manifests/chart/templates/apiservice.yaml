{{- include "rollcall.values" . -}}
{{- range $key, $api := include "rollcall.apis" . | fromYaml }}
{{- $section := get $.Values $key }}
{{- if and $section.enabled $section.apiService.create }}
{{- $values := $section.apiService }}
{{- $guarded := include "rollcall.guarded" $section }}
{{- $annotations := deepCopy ($values.annotations | default dict) }}
{{- if $guarded }}
{{- if $values.v1 }}
{{- fail `

Without a cluster, as under helm template or Argo CD, metricsApi.apiService.v1 needs a decision. Clients prefer v1,
so registering it would take them from metrics-server. Run kubectl get apiservice v1beta1.metrics.k8s.io, and then:
  if it is not found or names rollcall-metrics-api, set metricsApi.apiService.takeOver=true;
  otherwise set metricsApi.apiService.create=false, and see docs/replace-metrics-server.md.
` }}
{{- end }}
{{- $_ := set $annotations "rollcall-metrics/guarded" "true" }}
{{- end }}
{{- /*
Clients prefer the newer version. A new v1beta2 would take them from a provider that registers only
v1beta1, as prometheus-adapter does, and the guard cannot detect that.
*/}}
{{- $wanted := dict "v1beta1" true "v1beta2" (not $guarded) "v1" $values.v1 }}
{{- range $version := $api.versions }}
{{- $name := printf "%s.%s" $version $api.group }}
{{- $live := lookup "apiregistration.k8s.io/v1" "APIService" "" $name }}
{{- $service := include "rollcall.serviceOf" $live }}
{{- $ours := eq $service (printf "%s/rollcall-metrics-api" $.Release.Namespace) }}
{{- $allowed := or $values.takeOver $ours }}
{{- /* A version that is registered already moves with v1beta1. */}}
{{- if or (get $wanted $version) (and $live $allowed) }}
{{- if and $live (not $allowed) }}
{{- fail (printf `

APIService %s names %s, and the chart does not replace it.
Set %s.apiService.create=false to run Rollcall beside it.
To switch, see %s.
%s` $name $service $key $api.manual (get $api "advice")) }}
{{- end }}
{{- if and $live (not $ours) $.Release.IsUpgrade (hasPrefix "v3." $.Capabilities.HelmVersion.Version) }}
{{- fail (printf `

APIService %s names %s. Helm 3 would add it to the release without changing it.
%s, or set %s.apiService.create=false.
` $name $service $api.switch $key) }}
{{- end }}
---
# Aggregators write spec.caBundle and spec.insecureSkipTLSVerify. In the release, a rollback or
# a drift correction would restore an old CA.
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata:
  name: {{ $name }}
  labels:
    {{- include "rollcall.labels" (list $ "aggregator") | nindent 4 }}
  {{- with $annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  group: {{ $api.group }}
  version: {{ $version }}
  groupPriorityMinimum: 100
  versionPriority: 100
  service:
    name: rollcall-metrics-api
    namespace: {{ $.Release.Namespace }}
    port: 443
{{- end }}
{{- end }}
{{- end }}
{{- end }}
