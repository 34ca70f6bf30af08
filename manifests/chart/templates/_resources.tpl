{{/*
agent.resources as YAML, with the defaults for memory: (list . SCRAPES). SCRAPES is true for a container
that scrapes. The limit leaves room for the series of scrape.maxSeries.
*/}}
{{- define "rollcall.agentResources" -}}
{{- $root := index . 0 }}
{{- $scrapes := index . 1 }}
{{- $resources := $root.Values.agent.resources }}
{{- if $resources }}
  {{- $resources = deepCopy $resources }}
  {{- $limits := $resources.limits | default dict }}
  {{- $requests := $resources.requests | default dict }}
  {{- if include "rollcall.hasDefaultMemory" (list $root $limits "128Mi") }}
    {{- $_ := set $limits "memory" ($scrapes | ternary "256Mi" "128Mi") }}
  {{- end }}
  {{- if include "rollcall.hasDefaultMemory" (list $root $requests "32Mi") }}
    {{- /* The API server rejects a request above the limit. */}}
    {{- $raise := and $scrapes (gt (include "rollcall.mebibytes" ($limits.memory | default "256Mi") | int) 64) }}
    {{- $_ := set $requests "memory" ($raise | ternary "64Mi" "32Mi") }}
  {{- end }}
{{- end }}
{{- toYaml $resources }}
{{- end }}

{{/*
"true" if the user has neither set nor removed the memory in the agent's requests or limits: (list . MAP DEFAULT).
Earlier charts had DEFAULT in their values. With --reuse-values it is still there, and does not count as set.
*/}}
{{- define "rollcall.hasDefaultMemory" -}}
{{- $memory := dig "memory" "removed" (index . 1) | toString }}
{{- $earlierChart := not (hasKey ((index . 0).Values.defaults | default dict) "scrape") }}
{{- if or (eq $memory "") (and $earlierChart (eq $memory (index . 2))) }}true{{ end }}
{{- end }}
