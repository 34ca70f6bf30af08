{{- include "rollcall.values" . -}}
{{- if and .Values.openShift (eq .Values.persistence.type "hostPath") }}
{{- fail "openShift and persistence.type=hostPath exclude each other: the node's directory belongs to a fixed user" }}
{{- end }}
{{- $hours := include "rollcall.retentionHours" . | int }}
{{- $disk := include "rollcall.disk" . | fromYaml }}
{{- $scrape := .Values.scrape }}
# manifests/base/agent.yaml explains the fixed settings.
{{- $environment := dict "remoteWrite" .Values.remoteWrite.secret "extraEnv" .Values.agent.extraEnv }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: rollcall-agent
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "agent") | nindent 4 }}
  {{- with .Values.agent.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "rollcall.selector" "agent" | nindent 6 }}
  updateStrategy:
    {{- with .Values.agent.updateStrategy }}
    {{- toYaml . | nindent 4 }}
    {{- else }}
    type: RollingUpdate
    rollingUpdate:
      {{- include "rollcall.rollingUpdate" . | nindent 6 }}
    {{- end }}
  template:
    metadata:
      labels:
        {{- include "rollcall.podLabels" (list "agent" .Values.agent.podLabels) | nindent 8 }}
      {{- with .Values.agent.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: rollcall-agent
      automountServiceAccountToken: true # for the kubelet
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .Values.agent.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      terminationGracePeriodSeconds: {{ gt $hours 24 | ternary 612 30 }}
      {{- with .Values.agent.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.agent.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.agent.tolerations }}
      tolerations:
        {{- toYaml . | nindent 6 }}
      {{- end }}
      securityContext:
        {{- include "rollcall.podSecurityContext" (list . .Values.agent.podSecurityContext) | nindent 8 }}
      {{- if eq .Values.persistence.type "hostPath" }}
      initContainers:
      # Makes the agent's user the owner of the directory, which requires root. If that
      # fails, it logs the cause and exits with status 0, and the agent keeps its samples in
      # memory.
      - name: prepare
        image: {{ include "rollcall.image" (list . .Values.agent.image) }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        args: [prepare, --data-dir=/var/lib/rollcall]
        resources:
          {{- include "rollcall.agentResources" (list . false) | nindent 10 }}
        securityContext:
          runAsNonRoot: false
          runAsUser: 0
          runAsGroup: 0
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
            add: [CHOWN, FOWNER]
        volumeMounts:
        - name: data
          mountPath: /var/lib/rollcall
        # Hides the service account's token, which this container does not need.
        - name: no-token
          mountPath: /var/run/secrets/kubernetes.io/serviceaccount
          readOnly: true
      {{- end }}
      containers:
      - name: agent
        image: {{ include "rollcall.image" (list . .Values.agent.image) }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        args:
        - --data-dir=/var/lib/rollcall
        - --join=rollcall-members
        - --gossip-key-file=/var/run/rollcall/gossip.keys
        - --enrol=rollcall-members:9810
        - --enrol-token-file=/var/run/rollcall/token
        - --tls-ca-file=/var/run/rollcall/ca.crt
        {{- if .Values.sources.proc }}
        - --sources=proc
        {{- end }}
        {{- if .Values.sources.host }}
        - --sources=host
        {{- end }}
        {{- if .Values.sources.kubeletMetrics }}
        - --sources=cadvisor,kubelet
        {{- end }}
        {{- if $scrape.enabled }}
        - --scrape
        {{- with $scrape.maxSeries | int }}
        {{- if ne . 50000 }}
        - --scrape-max-series={{ . }}
        {{- end }}
        {{- end }}
        {{- /* With --reuse-values, the default of an earlier chart is still there. It does not count as set. */}}
        {{- $defaultNamespaceSeries := dig "scrape" "maxNamespaceSeries" 0 (.Values.defaults | default dict) | int }}
        {{- with $scrape.maxNamespaceSeries | int }}
        {{- if ne . $defaultNamespaceSeries }}
        - --scrape-max-namespace-series={{ . }}
        {{- end }}
        {{- end }}
        {{- end }}
        {{- if ne $hours 24 }}
        - --metric-duration={{ $hours }}h
        {{- end }}
        {{- if ne $disk.samples "128Mi" }}
        - --max-disk={{ $disk.samples }}
        {{- end }}
        {{- if ne $disk.series "32Mi" }}
        - --max-series-disk={{ $disk.series }}
        {{- end }}
        {{- if ne $disk.copies "256Mi" }}
        - --max-copies-disk={{ $disk.copies }}
        {{- end }}
        {{- if gt $hours 24 }}
        - --stop-timeout=10m
        {{- end }}
        {{- if .Values.kubelet.caConfigMap }}
        - --kubelet-certificate-authority=/var/run/kubelet-ca/ca.crt
        {{- end }}
        {{- if .Values.kubelet.insecureTLS }}
        - --kubelet-insecure-tls
        {{- end }}
        {{- if .Values.remoteWrite.allSources }}
        - --remote-write-sources=proc,host,cadvisor,kubelet,scrape
        {{- end }}
        {{- if .Values.remoteWrite.kubePrometheusLabels }}
        - --kube-prometheus-labels
        {{- end }}
        {{- range .Values.remoteWrite.drop }}
        - {{ print "--remote-write-drop=" . | quote }}
        {{- end }}
        {{- with .Values.agent.extraArgs }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        env:
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        - name: HOST_IP
          valueFrom:
            fieldRef:
              fieldPath: status.hostIP
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        {{- with .Values.agent.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- with .Values.remoteWrite.secret }}
        # Optional, so that agents also start without the Secret.
        envFrom:
        - secretRef:
            name: {{ . }}
            optional: true
        {{- end }}
        ports:
        - name: peer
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
        resources:
          {{- include "rollcall.agentResources" (list . ($scrape.enabled | default false)) | nindent 10 }}
        startupProbe:
          httpGet:
            path: /livez
            port: metrics
          periodSeconds: 2
          timeoutSeconds: 2
          failureThreshold: 150
          {{- if gt $hours 24 }}
          terminationGracePeriodSeconds: 30
          {{- end }}
        livenessProbe:
          httpGet:
            path: /livez
            port: metrics
          periodSeconds: 20
          timeoutSeconds: 5
          failureThreshold: 3
          {{- if gt $hours 24 }}
          terminationGracePeriodSeconds: 30
          {{- end }}
        readinessProbe:
          grpc:
            port: 9812
          initialDelaySeconds: 15
          periodSeconds: 10
          timeoutSeconds: 2
          failureThreshold: 2
        securityContext:
          {{- toYaml .Values.agent.securityContext | nindent 10 }}
        volumeMounts:
        - name: data
          mountPath: /var/lib/rollcall
        - name: identity
          mountPath: /var/run/rollcall
          readOnly: true
        - name: enrolment
          mountPath: /var/run/rollcall-enrolment
        {{- if .Values.sources.host }}
        - name: host
          mountPath: /host
          readOnly: true
          mountPropagation: HostToContainer
        {{- end }}
        {{- if .Values.kubelet.caConfigMap }}
        - name: kubelet-ca
          mountPath: /var/run/kubelet-ca
          readOnly: true
        {{- end }}
        {{- with include "rollcall.environmentMounts" $environment }}
        {{- trim . | nindent 8 }}
        {{- end }}
        {{- with .Values.agent.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
      - name: data
        {{- if eq .Values.persistence.type "hostPath" }}
        hostPath:
          path: {{ required "persistence.hostPath must not be empty" .Values.persistence.hostPath }}
          type: DirectoryOrCreate
      - name: no-token
        emptyDir:
          sizeLimit: 1Mi
        {{- else }}
        emptyDir:
          sizeLimit: {{ $disk.volume }}
        {{- end }}
      # Optional, so that the agent can start sampling before an aggregator has written
      # them.
      - name: identity
        projected:
          defaultMode: 0440
          sources:
          - configMap:
              name: rollcall-trust
              optional: true
              items:
              - key: ca.crt
                path: ca.crt
          - secret:
              name: rollcall-gossip
              optional: true
              items:
              - key: gossip.keys
                path: gossip.keys
          - serviceAccountToken:
              audience: rollcall
              expirationSeconds: 3600
              path: token
      # Keeps the agent's certificate and key if its container restarts. A new one needs the
      # API server.
      - name: enrolment
        emptyDir:
          medium: Memory
          sizeLimit: 1Mi
      {{- if .Values.sources.host }}
      - name: host
        hostPath:
          path: /
          type: Directory
      {{- end }}
      {{- with .Values.kubelet.caConfigMap }}
      - name: kubelet-ca
        configMap:
          name: {{ . }}
          items:
          - key: ca.crt
            path: ca.crt
      {{- end }}
      {{- with include "rollcall.environmentVolumes" $environment }}
      {{- trim . | nindent 6 }}
      {{- end }}
      {{- with .Values.agent.extraVolumes }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
