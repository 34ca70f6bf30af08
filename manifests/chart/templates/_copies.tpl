{{/*
The default rollingUpdate of the agents. An agent that is replaced in place loses its emptyDir,
so without copies the new agent must start beside it. That evicts a pod on a full node.
*/}}
{{- define "rollcall.rollingUpdate" -}}
{{- $running := lookup "apps/v1" "DaemonSet" .Release.Namespace "rollcall-agent" }}
{{- /* Gossip spreads about 7 changes a second, and each replaced agent causes two. */}}
{{- $batch := gt (dig "status" "desiredNumberScheduled" 0 $running | int) 500 | ternary "50" "10%" }}
{{- $hostPath := eq .Values.persistence.type "hostPath" }}
{{- if and $hostPath (not .Values.copies.count) -}}
maxUnavailable: 50
{{- else if and (not $hostPath) (include "rollcall.lacksCopies" (list . $running)) -}}
maxSurge: {{ $batch }}
maxUnavailable: 0
{{- else -}}
maxSurge: 0
maxUnavailable: {{ $batch }}
{{- end }}
{{- end }}

{{/*
Not empty if the history of an agent may have no copy: (list . DAEMONSET), with the result of
its lookup. Without a cluster, this only detects that copies are off.
*/}}
{{- define "rollcall.lacksCopies" -}}
{{- $root := index . 0 }}
{{- $running := index . 1 }}
{{- if not (include "rollcall.ordersCopies" (prepend ($root.Values.aggregator.extraArgs | default list) (print "--copies=" $root.Values.copies.count))) -}}
  copies are off
{{- else if not $running }}
  {{- /* A restart or a rollback uses the strategy of the first revision. */}}
  {{- if eq (lookup "v1" "Node" "" "" | dig "items" list | len) 1 }}one node{{ end }}
{{- else }}
  {{- $nodes := dig "status" "desiredNumberScheduled" 0 $running | int }}
  {{- $updated := dig "status" "updatedNumberScheduled" 0 $running | int }}
  {{- $surges := ne (dig "spec" "updateStrategy" "rollingUpdate" "maxSurge" 0 $running | toString) "0" }}
  {{- $args := list }}
  {{- range lookup "apps/v1" "Deployment" $root.Release.Namespace "rollcall-aggregator" | dig "spec" "template" "spec" "containers" list }}
    {{- if eq .name "aggregator" }}{{ $args = .args }}{{ end }}
  {{- end }}
  {{- if eq $nodes 1 -}}
    one node
  {{- else if not (include "rollcall.ordersCopies" $args) -}}
    the running version makes no copies
  {{- else if and $surges (lt $updated $nodes) -}}
    an earlier handover has not reached all nodes
  {{- end }}
{{- end }}
{{- end }}

{{/* "true" if an aggregator with this list of arguments orders copies. The last flag counts. */}}
{{- define "rollcall.ordersCopies" -}}
{{- $count := "0" }}
{{- range . }}
  {{- if hasPrefix "--copies=" . }}{{ $count = trimPrefix "--copies=" . }}{{ end }}
{{- end }}
{{- if ne $count "0" }}true{{ end }}
{{- end }}
