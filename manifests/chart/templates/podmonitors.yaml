{{- include "rollcall.values" . -}}
{{- if .Values.prometheus.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: rollcall-agent
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "agent") | nindent 4 }}
    {{- with .Values.prometheus.podMonitor.additionalLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: agent
  podMetricsEndpoints:
  - port: metrics
    interval: {{ .Values.prometheus.podMonitor.interval }}
    relabelings:
    - sourceLabels: [__meta_kubernetes_pod_node_name]
      targetLabel: node
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: rollcall-aggregator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
    {{- with .Values.prometheus.podMonitor.additionalLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: aggregator
  podMetricsEndpoints:
  - port: metrics
    interval: {{ .Values.prometheus.podMonitor.interval }}
{{- if .Values.prometheus.podMonitor.usage }}
---
# The usage of nodes, pods and containers, named as in the kubelet's /metrics/resource and
# /metrics/cadvisor: see docs/beside-prometheus.md.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: rollcall-resource
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "agent") | nindent 4 }}
    {{- with .Values.prometheus.podMonitor.additionalLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: agent
  podMetricsEndpoints:
  - port: metrics
    path: /metrics/resource
    interval: {{ .Values.prometheus.podMonitor.interval }}
    honorLabels: true
    # Samples have timestamps. Without this, a pod that has ended counts for five more minutes.
    trackTimestampsStaleness: true
    relabelings:
    # Use the node as the instance, so that series continue when its agent is replaced.
    - sourceLabels: [__meta_kubernetes_pod_node_name]
      targetLabel: instance
    # Do not label the node's own series with the agent's pod.
    - action: labeldrop
      regex: namespace|pod|container
  {{- with .Values.prometheus.podMonitor.sources }}
  # These series have their own job and instance.
  - port: metrics
    path: /metrics/series
    params:
      source: {{ toJson . }}
    interval: {{ $.Values.prometheus.podMonitor.interval }}
    honorLabels: true
    trackTimestampsStaleness: true
    relabelings:
    - action: labeldrop
      regex: namespace|pod|container
  {{- end }}
{{- end }}
{{- end }}
