{{- include "rollcall.values" . -}}
{{- if .Values.createNamespace }}
{{- if or (hasPrefix "kube-" .Release.Namespace) (eq .Release.Namespace "default") }}
{{- fail (printf "createNamespace would restrict all pods in %s, and delete it with Rollcall: set createNamespace=false" .Release.Namespace) }}
{{- end }}
apiVersion: v1
kind: Namespace
metadata:
  name: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "") | nindent 4 }}
    pod-security.kubernetes.io/enforce: {{ or .Values.aggregator.hostNetwork .Values.sources.host (eq .Values.persistence.type "hostPath") | ternary "privileged" "restricted" }}
    pod-security.kubernetes.io/audit: restricted
    pod-security.kubernetes.io/warn: restricted
---
{{- end }}
{{- /* kube-system needs none, and its other critical pods would wait for this one's status. */}}
{{- if ne .Release.Namespace "kube-system" }}
# Some clusters, such as GKE, admit pods of the system priority classes only in namespaces
# with a quota for them.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: rollcall-critical-pods
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "") | nindent 4 }}
spec:
  hard:
    pods: 1G
  scopeSelector:
    matchExpressions:
    - scopeName: PriorityClass
      operator: In
      values:
      - system-node-critical
      - system-cluster-critical
{{- end }}
