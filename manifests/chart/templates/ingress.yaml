{{- include "rollcall.values" . -}}
{{- if .Values.ingress.enabled }}
{{- $backend := include "rollcall.backend" (list . "ingress") | fromYaml }}
{{- $annotations := deepCopy (.Values.ingress.annotations | default dict) }}
{{- /* Traefik would otherwise also serve the host over plain HTTP. */}}
{{- $annotations = merge $annotations (dict "traefik.ingress.kubernetes.io/router.tls" "true") }}
{{- if not .Values.ingress.unauthenticated }}
{{- /* An Ingress has no field for the protocol of its backend. Other controllers ignore this. */}}
{{- $annotations = merge $annotations (dict "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS") }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: rollcall
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
  {{- with $annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  # Always TLS, because browsers send their users' tokens.
  tls:
  - hosts: [{{ quote .Values.ingress.host }}]
    {{- with .Values.ingress.tlsSecret }}
    secretName: {{ quote . }}
    {{- end }}
  rules:
  - host: {{ quote .Values.ingress.host }}
    http:
      paths:
      - path: /
        pathType: Prefix
        backend:
          service:
            name: {{ $backend.name }}
            port:
              number: {{ $backend.port }}
{{- end }}
