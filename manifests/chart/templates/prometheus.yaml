{{- include "rollcall.values" . -}}
{{- if .Values.prometheus.enabled }}
# Replaces metrics-server-prom: see docs/beside-prometheus.md.
apiVersion: v1
kind: Service
metadata:
  name: rollcall-prometheus-compat
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
spec:
  selector:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
  ports:
  - name: http
    appProtocol: http
    port: 9100
    targetPort: 9100
    protocol: TCP
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-metrics
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: rollcall
  policyTypes:
  - Ingress
  ingress:
  - from:
    - namespaceSelector:
        matchLabels:
          rollcall-metrics/scraper: "true"
    ports:
    - port: 9812
      protocol: TCP
---
# The aggregators' replacement for metrics-server-prom.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-prometheus-compat
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: aggregator
  policyTypes:
  - Ingress
  ingress:
  - from:
    - namespaceSelector:
        matchLabels:
          rollcall-metrics/scraper: "true"
    ports:
    - port: 9100
      protocol: TCP
{{- end }}
{{- end }}
