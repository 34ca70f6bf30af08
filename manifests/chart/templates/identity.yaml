{{- include "rollcall.values" . -}}
# The credentials of agents and aggregators. Aggregators write and renew the data. It is
# omitted here so that an upgrade preserves it.
{{- range list (list "Secret" "rollcall-authority") (list "Secret" "rollcall-gossip") (list "ConfigMap" "rollcall-trust") }}
---
apiVersion: v1
kind: {{ index . 0 }}
metadata:
  name: {{ index . 1 }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list $ "aggregator") | nindent 4 }}
{{- if eq (index . 0) "Secret" }}
type: Opaque
{{- end }}
{{- end }}
