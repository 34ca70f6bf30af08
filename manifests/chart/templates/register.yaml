{{- include "rollcall.values" . -}}
# The register: which nodes had samples in which periods. Aggregators write the data. It is
# omitted here so that an upgrade preserves it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-register
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
