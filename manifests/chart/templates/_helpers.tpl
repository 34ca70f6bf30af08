{{/* Labels of an object: (list . "agent"); the component may be "". */}}
{{- define "rollcall.labels" -}}
{{- $root := index . 0 -}}
app.kubernetes.io/name: rollcall
app.kubernetes.io/part-of: rollcall
{{- with index . 1 }}
app.kubernetes.io/component: {{ . }}
{{- end }}
{{- with $root.Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* Labels of a pod, with those of its values: (list "agent" .Values.agent.podLabels). */}}
{{- define "rollcall.podLabels" -}}
app.kubernetes.io/name: rollcall
app.kubernetes.io/part-of: rollcall
app.kubernetes.io/component: {{ index . 0 }}
{{- with index . 1 }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* What selects the pods of a component: "agent". */}}
{{- define "rollcall.selector" -}}
app.kubernetes.io/name: rollcall
app.kubernetes.io/component: {{ . }}
{{- end }}

{{/* The image of a program: (list . .Values.agent.image). */}}
{{- define "rollcall.image" -}}
{{- $root := index . 0 -}}
{{- $image := index . 1 -}}
{{- with $root.Values.image.registry }}{{ trimSuffix "/" . }}/{{ end -}}
{{- required "agent.image.repository and aggregator.image.repository must not be empty" $image.repository -}}
{{- if $image.digest }}@{{ $image.digest }}
{{- else }}:{{ $image.tag | default $root.Values.image.tag | default $root.Chart.AppVersion }}
{{- end -}}
{{- end }}

{{/* At most one pod per host and, if possible, per zone: "aggregator". */}}
{{- define "rollcall.spread" -}}
# Spread the pods over hosts. Nodes with taints that they do not tolerate are excluded, so
# all can run on one node if it is the only usable one.
- topologyKey: kubernetes.io/hostname
  maxSkew: 1
  whenUnsatisfiable: DoNotSchedule
  nodeTaintsPolicy: Honor
  matchLabelKeys: [pod-template-hash]
  labelSelector:
    matchLabels:
      {{- include "rollcall.selector" . | nindent 6 }}
- topologyKey: topology.kubernetes.io/zone
  maxSkew: 1
  whenUnsatisfiable: ScheduleAnyway
  matchLabelKeys: [pod-template-hash]
  labelSelector:
    matchLabels:
      {{- include "rollcall.selector" . | nindent 6 }}
{{- end }}

{{/* The security context of a pod: (list . .Values.agent.podSecurityContext). */}}
{{- define "rollcall.podSecurityContext" -}}
{{- $context := index . 1 | default dict }}
{{- if (index . 0).Values.openShift }}
{{- $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}
{{- end }}
{{- toYaml $context }}
{{- end }}

{{/*
The namespace of the ConfigMaps that Grafana's sidecars load.
*/}}
{{- define "rollcall.grafanaNamespace" -}}
{{ .Values.grafana.namespace | default .Release.Namespace | quote }}
{{- end }}
