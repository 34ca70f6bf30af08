{{- include "rollcall.values" . -}}
{{- if .Values.remoteWrite.secret }}
# Defaults for the Secret of remote write, whose keys take precedence.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-remote-write-defaults
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "agent") | nindent 4 }}
data:
  # Without proc and host, because the store may already have node_exporter's series.
  REMOTE_WRITE_SOURCES: cadvisor,kubelet
{{- end }}
