{{- include "rollcall.values" . -}}
# manifests/base/aggregator.yaml explains the fixed settings.
{{- $resources := .Values.aggregator.resources | default dict | deepCopy }}
{{- if and $resources.limits (hasKey $resources.limits "memory") (not $resources.limits.memory) }}
{{- $_ := set $resources.limits "memory" "1Gi" }}
{{- end }}
{{- $kubeletCA := and .Values.agentless.enabled .Values.kubelet.caConfigMap }}
{{- $scrape := .Values.scrape }}
{{- $alerts := .Values.alerts }}
{{- $export := .Values.remoteWrite.export }}
{{- $exportSecret := and $export.enabled .Values.remoteWrite.secret }}
{{- $alertmanagerHeaders := and $alerts.alertmanagers $alerts.alertmanagerHeadersSecret }}
{{- $tlsSecret := and (include "rollcall.authenticatedPort" .) .Values.metricsApi.tlsSecret }}
{{- $environment := dict "database" .Values.database.secret "remoteWrite" $exportSecret "extraEnv" .Values.aggregator.extraEnv }}
{{- $environmentVolumes := include "rollcall.environmentVolumes" $environment }}
{{- $volumes := or $environmentVolumes $kubeletCA $tlsSecret $alertmanagerHeaders $alerts.secret $alerts.rulesConfigMap $alerts.rules }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rollcall-aggregator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
  {{- with .Values.aggregator.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  replicas: {{ .Values.aggregator.replicas }}
  selector:
    matchLabels:
      {{- include "rollcall.selector" "aggregator" | nindent 6 }}
  strategy:
    type: RollingUpdate
    rollingUpdate:
      {{- if .Values.aggregator.hostNetwork }}
      maxUnavailable: 1
      maxSurge: 0
      {{- else }}
      maxUnavailable: 0
      maxSurge: 1
      {{- end }}
  template:
    metadata:
      labels:
        {{- include "rollcall.podLabels" (list "aggregator" .Values.aggregator.podLabels) | nindent 8 }}
      {{- with .Values.aggregator.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: rollcall-aggregator
      automountServiceAccountToken: true # for the API server
      enableServiceLinks: false
      {{- if .Values.aggregator.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .Values.aggregator.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      terminationGracePeriodSeconds: 30
      {{- with .Values.aggregator.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.aggregator.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      tolerations:
      {{- with .Values.aggregator.tolerations }}
        {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- /* The first toleration that matches a taint applies, so the user's precede these. */}}
      - key: node.kubernetes.io/not-ready
        operator: Exists
        effect: NoExecute
        tolerationSeconds: 15
      - key: node.kubernetes.io/unreachable
        operator: Exists
        effect: NoExecute
        tolerationSeconds: 15
      topologySpreadConstraints:
      {{- with .Values.aggregator.topologySpreadConstraints }}
        {{- toYaml . | nindent 6 }}
      {{- else }}
        {{- include "rollcall.spread" "aggregator" | nindent 6 }}
      {{- end }}
      securityContext:
        {{- include "rollcall.podSecurityContext" (list . .Values.aggregator.podSecurityContext) | nindent 8 }}
      containers:
      - name: aggregator
        image: {{ include "rollcall.image" (list . .Values.aggregator.image) }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        args:
        - --authority
        - --enrol-listen=:9810
        - --join=rollcall-members
        - --expected-nodes=kubernetes
        {{- if .Values.copies.count }}
        - --copies={{ .Values.copies.count }}
        {{- with .Values.copies.holders }}
        - {{ print "--holders=" . | quote }}
        {{- end }}
        {{- end }}
        {{- if .Values.states.enabled }}
        - --watch-pods
        {{- else }}
        - --record-states=false
        {{- end }}
        {{- if include "rollcall.authenticatedPort" . }}
        - --resource-metrics
        {{- if ne (int .Values.metricsApi.port) 8443 }}
        - --resource-listen=:{{ .Values.metricsApi.port }}
        {{- end }}
        {{- end }}
        {{- if $tlsSecret }}
        - --resource-cert-dir=/etc/rollcall/tls
        {{- end }}
        {{- if .Values.agentless.enabled }}
        - --agentless
        {{- end }}
        {{- if $scrape.enabled }}
        - --scrape
        {{- /* As in the component, which must also work with no-states. */}}
        - --watch-pods
        {{- if ne ($scrape.interval | default "30s") "30s" }}
        - --scrape-interval={{ $scrape.interval }}
        {{- end }}
        {{- if eq (toString $scrape.annotations) "false" }}
        - --scrape-annotations=false
        {{- end }}
        {{- if eq (toString $scrape.controlPlane) "false" }}
        - --scrape-control-plane=false
        {{- end }}
        {{- range $scrape.shared }}
        {{- /* The aggregator checks the rest. */}}
        {{- if not (regexMatch `(?s)^\s*[\w:]*\s*\{(.*[,\s])?"?namespace"?\s*=[^~].*\}(\s*by\s+\w+)?\s*$` .) }}
        {{- fail (printf `scrape.shared has %#q, but needs a selector with the exporter's namespace, such as {__name__=~"aws_.+", namespace="monitoring"}, optionally followed by "by LABEL"` .) }}
        {{- end }}
        - {{ print "--scrape-share=" . | quote }}
        {{- end }}
        {{- /* With prometheusRules, the flag follows below. */}}
        {{- if and $alerts.trustedNamespaces (not $alerts.prometheusRules) }}
        - {{ join "," $alerts.trustedNamespaces | print "--alert-trusted-namespaces=" | quote }}
        {{- end }}
        {{- end }}
        {{- if .Values.customMetrics.enabled }}
        - --custom-metrics
        {{- end }}
        {{- if .Values.externalMetrics.enabled }}
        - --external-metrics
        {{- end }}
        {{- if or .Values.customMetrics.enabled .Values.externalMetrics.enabled }}
        {{- if ne (.Values.customMetrics.window | default "2m") "2m" }}
        - --custom-metrics-window={{ .Values.customMetrics.window }}
        {{- end }}
        {{- if eq (toString .Values.customMetrics.listNames) "false" }}
        - --custom-metrics-list-names=false
        {{- end }}
        {{- end }}
        {{- if $kubeletCA }}
        - --kubelet-certificate-authority=/var/run/kubelet-ca/ca.crt
        {{- end }}
        {{- if .Values.kubelet.insecureTLS }}
        - --kubelet-insecure-tls
        {{- end }}
        {{- if .Values.aggregator.checkHost }}
        - --check-host
        {{- end }}
        {{- if .Values.aggregator.loopback }}
        - --listen=127.0.0.1:8000
        {{- end }}
        {{- if .Values.aggregator.hostNetwork }}
        - --prometheus-compat-listen=
        {{- end }}
        {{- range $name, $value := $alerts.labels }}
        - {{ print "--alert-labels=" $name "=" $value | quote }}
        {{- end }}
        {{- if $alerts.enabled }}
        - --alerts
        {{- if $alerts.secret }}
        - --notify-file=/etc/rollcall/notify
        {{- end }}
        {{- if $alerts.rulesConfigMap }}
        - --alert-rules=/etc/rollcall/rules
        {{- end }}
        {{- if $alerts.rules }}
        - --alert-rules=/etc/rollcall/chart-rules
        {{- end }}
        {{- if $alerts.prometheusRules }}
        - --alert-prometheus-rules
        {{- with include "rollcall.labelSelector" ($alerts.ruleSelector | default dict) }}
        - {{ print "--alert-rule-selector=" . | quote }}
        {{- end }}
        {{- with $alerts.trustedNamespaces }}
        - {{ join "," . | print "--alert-trusted-namespaces=" | quote }}
        {{- end }}
        {{- end }}
        {{- if eq (toString $alerts.builtin) "false" }}
        - --alert-builtin=false
        {{- end }}
        {{- with $alerts.disabled }}
        - {{ join "," . | print "--alert-disable=" | quote }}
        {{- end }}
        {{- if ne ($alerts.twins | default "both") "both" }}
        - --alert-twins={{ $alerts.twins }}
        {{- end }}
        {{- range $alerts.alertmanagers }}
        - {{ print "--alertmanager=" . | quote }}
        {{- end }}
        {{- if and $alerts.alertmanagers $alerts.alertmanagerSilences }}
        - --alertmanager-silences
        {{- end }}
        {{- if $alertmanagerHeaders }}
        - --alertmanager-headers=/etc/rollcall/alertmanager-headers
        {{- end }}
        {{- with include "rollcall.externalURL" . }}
        - {{ print "--external-url=" . | quote }}
        {{- end }}
        {{- end }}
        {{- if $export.enabled }}
        - --export
        {{- if ne ($export.rules | default "dashboards") "dashboards" }}
        - --export-rules={{ $export.rules }}
        {{- end }}
        {{- if $export.teamRules }}
        - --export-team-rules
        {{- end }}
        {{- range .Values.remoteWrite.drop }}
        - {{ print "--remote-write-drop=" . | quote }}
        {{- end }}
        {{- end }}
        {{- with .Values.aggregator.requestTimeout }}
        - --request-timeout={{ . }}
        {{- end }}
        {{- with .Values.aggregator.extraArgs }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        {{- with .Values.aggregator.gcPercent }}
        - name: GOGC
          value: {{ quote . }}
        {{- end }}
        {{- with .Values.aggregator.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if or .Values.database.secret $exportSecret }}
        envFrom:
        {{- end }}
        {{- with .Values.database.secret }}
        - secretRef:
            name: {{ . }}
        {{- end }}
        {{- with $exportSecret }}
        # Optional, so that aggregators also start without the Secret.
        - secretRef:
            name: {{ quote . }}
            optional: true
        {{- end }}
        ports:
        - name: http
          containerPort: 8000
          protocol: TCP
        - name: enrol
          containerPort: 9810
          protocol: TCP
        - name: metrics
          containerPort: 9812
          protocol: TCP
        - name: gossip-tcp
          containerPort: 7946
          protocol: TCP
        - name: gossip-udp
          containerPort: 7946
          protocol: UDP
        {{- if include "rollcall.authenticatedPort" . }}
        - name: metrics-api
          containerPort: {{ required "metricsApi.port must not be empty" .Values.metricsApi.port }}
          protocol: TCP
        {{- end }}
        resources:
          {{- toYaml $resources | nindent 10 }}
        startupProbe:
          httpGet:
            path: /readyz
            port: {{ .Values.aggregator.loopback | ternary "metrics" "http" }}
          periodSeconds: 1
          timeoutSeconds: 2
          failureThreshold: 3600
        livenessProbe:
          httpGet:
            path: /healthz
            port: {{ .Values.aggregator.loopback | ternary "metrics" "http" }}
          periodSeconds: 20
          timeoutSeconds: 5
          failureThreshold: 3
        readinessProbe:
          httpGet:
            path: /readyz
            port: {{ .Values.aggregator.loopback | ternary "metrics" "http" }}
          periodSeconds: 10
          timeoutSeconds: 2
          failureThreshold: 2
        lifecycle:
          preStop:
            sleep:
              seconds: 5 # keep serving until the pod is removed from the Services
        securityContext:
          {{- toYaml .Values.aggregator.securityContext | nindent 10 }}
        {{- if or $volumes .Values.aggregator.extraVolumeMounts }}
        volumeMounts:
        {{- end }}
        {{- if $kubeletCA }}
        - name: kubelet-ca
          mountPath: /var/run/kubelet-ca
          readOnly: true
        {{- end }}
        {{- if $tlsSecret }}
        - name: tls
          mountPath: /etc/rollcall/tls
          readOnly: true
        {{- end }}
        {{- if $alerts.secret }}
        - name: notify
          mountPath: /etc/rollcall/notify
          readOnly: true
        {{- end }}
        {{- if $alertmanagerHeaders }}
        - name: alertmanager-headers
          mountPath: /etc/rollcall/alertmanager-headers
          readOnly: true
        {{- end }}
        {{- if $alerts.rulesConfigMap }}
        - name: rules
          mountPath: /etc/rollcall/rules
          readOnly: true
        {{- end }}
        {{- if $alerts.rules }}
        - name: chart-rules
          mountPath: /etc/rollcall/chart-rules
          readOnly: true
        {{- end }}
        {{- with include "rollcall.environmentMounts" $environment }}
        {{- trim . | nindent 8 }}
        {{- end }}
        {{- with .Values.aggregator.extraVolumeMounts }}
          {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- if or $volumes .Values.aggregator.extraVolumes }}
      volumes:
      {{- end }}
      {{- with $kubeletCA }}
      - name: kubelet-ca
        configMap:
          name: {{ . }}
          items:
          - key: ca.crt
            path: ca.crt
      {{- end }}
      {{- with $tlsSecret }}
      - name: tls
        secret:
          secretName: {{ quote . }}
          optional: true
      {{- end }}
      {{- with $alerts.secret }}
      - name: notify
        secret:
          secretName: {{ quote . }}
          optional: true
      {{- end }}
      {{- with $alertmanagerHeaders }}
      - name: alertmanager-headers
        secret:
          secretName: {{ quote . }}
          optional: true
      {{- end }}
      {{- with $alerts.rulesConfigMap }}
      - name: rules
        configMap:
          name: {{ quote . }}
          optional: true
      {{- end }}
      {{- if $alerts.rules }}
      - name: chart-rules
        configMap:
          name: rollcall-chart-rules
      {{- end }}
      {{- with $environmentVolumes }}
      {{- trim . | nindent 6 }}
      {{- end }}
      {{- with .Values.aggregator.extraVolumes }}
        {{- toYaml . | nindent 6 }}
      {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rollcall-aggregator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
spec:
  maxUnavailable: 1
  # An unhealthy pod must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "rollcall.selector" "aggregator" | nindent 6 }}
