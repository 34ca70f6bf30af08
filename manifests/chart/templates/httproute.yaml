{{- include "rollcall.values" . -}}
{{- if .Values.httpRoute.enabled }}
{{- $backend := include "rollcall.backend" (list . "httpRoute") | fromYaml }}
{{- if not .Values.httpRoute.parentRefs }}
{{- fail "httpRoute.enabled needs httpRoute.parentRefs, such as [{name: my-gateway, namespace: gateways, sectionName: https}]" }}
{{- end }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: rollcall
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
  {{- with .Values.httpRoute.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  parentRefs:
    {{- toYaml .Values.httpRoute.parentRefs | nindent 2 }}
  hostnames: [{{ quote .Values.httpRoute.host }}]
  rules:
  - backendRefs:
    - name: {{ $backend.name }}
      port: {{ $backend.port }}
    {{- with .Values.httpRoute.timeouts }}
    timeouts:
      {{- toYaml . | nindent 6 }}
    {{- end }}
{{- if not .Values.httpRoute.unauthenticated }}
---
# The gateway verifies the aggregators with their CA, which they keep up to date in this ConfigMap.
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata:
  name: rollcall
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
spec:
  targetRefs:
  - group: ""
    kind: Service
    name: {{ $backend.name }}
  validation:
    hostname: {{ $backend.name }}.{{ .Release.Namespace }}.svc
    caCertificateRefs:
    - group: ""
      kind: ConfigMap
      name: rollcall-trust
{{- end }}
{{- end }}
