{{/* The text of a LabelSelector, as kubectl's --selector takes it. It is empty if that selects everything. */}}
{{- define "rollcall.labelSelector" -}}
{{- $terms := list }}
{{- range $key, $value := .matchLabels }}
  {{- $terms = append $terms (printf "%s=%s" $key $value) }}
{{- end }}
{{- range .matchExpressions }}
  {{- if eq .operator "Exists" }}
    {{- $terms = append $terms .key }}
  {{- else if eq .operator "DoesNotExist" }}
    {{- $terms = append $terms (print "!" .key) }}
  {{- else }}
    {{- $terms = append $terms (printf "%s %s (%s)" .key (lower .operator) (join "," .values)) }}
  {{- end }}
{{- end }}
{{- join "," $terms }}
{{- end }}
