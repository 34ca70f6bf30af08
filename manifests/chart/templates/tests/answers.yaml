{{- include "rollcall.values" . -}}
{{- /* kubectl apply would create hooks like other objects, so helm template leaves them out. */}}
{{- if and (not .Values.aggregator.loopback) (include "rollcall.connected" .) }}
# helm test checks that every node responds.
apiVersion: v1
kind: Pod
metadata:
  name: rollcall-test
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "test") | nindent 4 }}
  annotations:
    helm.sh/hook: test
    # Helm prints the pod's log. A failed pod stays until the next test.
    helm.sh/hook-output-log-policy: hook-succeeded,hook-failed
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 2 }}
  {{- end }}
  {{- with .Values.aggregator.nodeSelector }}
  nodeSelector:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.aggregator.tolerations }}
  tolerations:
    {{- toYaml . | nindent 2 }}
  {{- end }}
  securityContext:
    {{- include "rollcall.podSecurityContext" (list . .Values.aggregator.podSecurityContext) | nindent 4 }}
  containers:
  - name: check
    image: {{ include "rollcall.image" (list . .Values.aggregator.image) }}
    imagePullPolicy: {{ .Values.image.pullPolicy }}
    args:
    - check
    - --server=http://rollcall-aggregator:8000
    - --within=1m
    {{- if .Values.sources.host }}
    - --sources=host
    {{- end }}
    {{- if .Values.sources.kubeletMetrics }}
    - --sources=cadvisor,kubelet
    {{- end }}
    resources:
      requests:
        cpu: 10m
        memory: 16Mi
      limits:
        memory: 128Mi
    securityContext:
      {{- toYaml .Values.aggregator.securityContext | nindent 6 }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-test
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "test") | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  podSelector:
    matchLabels:
      {{- include "rollcall.selector" "aggregator" | nindent 6 }}
  policyTypes:
  - Ingress
  ingress:
  - from:
    - podSelector:
        matchLabels:
          {{- include "rollcall.selector" "test" | nindent 10 }}
    ports:
    - port: 8000
      protocol: TCP
{{- end }}
{{- end }}
