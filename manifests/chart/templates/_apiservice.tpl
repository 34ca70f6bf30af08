{{/*
The API groups that the chart can register, by the section of their values.
*/}}
{{- define "rollcall.apis" -}}
metricsApi:
  group: metrics.k8s.io
  versions: [v1beta1, v1]
  guard: rollcall-metrics-api-guard
  manual: docs/replace-metrics-server.md
  switch: Switch it first, as in step 3 of docs/replace-metrics-server.md
customMetrics:
  group: custom.metrics.k8s.io
  versions: [v1beta1, v1beta2]
  guard: rollcall-custom-metrics-guard
  manual: docs/autoscaling.md
  switch: Remove it first, as in docs/autoscaling.md
externalMetrics:
  group: external.metrics.k8s.io
  versions: [v1beta1]
  guard: rollcall-external-metrics-guard
  manual: docs/autoscaling.md
  switch: Remove its provider first, as in docs/autoscaling.md
  advice: Only one provider can serve this API. KEDA can query Rollcall without externalMetrics.enabled.
{{- end }}

{{/*
The Service of an APIService, as NAMESPACE/NAME.
*/}}
{{- define "rollcall.serviceOf" -}}
{{ dig "spec" "service" "namespace" "?" . }}/{{ dig "spec" "service" "name" "?" . }}
{{- end }}

{{/*
"true" if the chart cannot check which Service the APIServices of a section name: .Values.metricsApi.
apiservice-guard.yaml then has the API server check that.
*/}}
{{- define "rollcall.guarded" -}}
{{- if and .enabled .apiService.create (not .apiService.takeOver) (not (include "rollcall.connected" .)) }}true{{ end }}
{{- end }}
