{{- include "rollcall.values" . -}}
{{- if .Values.dashboard.enabled }}
{{- if .Values.aggregator.loopback }}
{{- fail "dashboard.enabled and aggregator.loopback (or aggregator.hostNetwork) exclude each other: the Dashboard queries port 8000" }}
{{- end }}
{{- $_ := required "dashboard.namespace must not be empty" .Values.dashboard.namespace }}
# Forwarders run in the Dashboard's namespace, because a Service selects only pods in its
# own. They only connect to the aggregators' Service, and need no token.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rollcall-dashboard
  namespace: {{ .Values.dashboard.namespace }}
  labels:
    {{- include "rollcall.labels" (list . "dashboard-forwarder") | nindent 4 }}
spec:
  replicas: {{ .Values.dashboard.replicas }}
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: dashboard-forwarder
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rollcall
        app.kubernetes.io/component: dashboard-forwarder
        app.kubernetes.io/part-of: rollcall
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 6 }}
      {{- end }}
      # 5 s of preStop, and up to 5 s to finish requests.
      terminationGracePeriodSeconds: 30
      nodeSelector:
        kubernetes.io/os: linux
      topologySpreadConstraints:
        {{- include "rollcall.spread" "dashboard-forwarder" | nindent 6 }}
      securityContext:
        runAsNonRoot: true
        {{- if not .Values.openShift }}
        runAsUser: 65532
        runAsGroup: 65532
        {{- end }}
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: forwarder
        image: {{ include "rollcall.image" (list . .Values.aggregator.image) }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        args:
        - forward-dashboard
        - --to=http://rollcall-aggregator.$(AGGREGATORS_NAMESPACE):8000
        env:
        - name: AGGREGATORS_NAMESPACE
          value: {{ .Release.Namespace }}
        ports:
        - name: http
          containerPort: 8000
          protocol: TCP
        resources:
          requests:
            cpu: 10m
            memory: 16Mi
          # A request for 32,000 pods has a path of 1 MB, which is copied several times.
          limits:
            memory: 128Mi
        livenessProbe:
          httpGet:
            path: /healthz
            port: http
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        # A forwarder is ready while it can reach an aggregator, and for 30 s longer. In
        # that time it reports that there are no metrics. If no forwarder is ready, the
        # Dashboard shows no graphs.
        readinessProbe:
          httpGet:
            path: /readyz
            port: http
          periodSeconds: 5
          timeoutSeconds: 2
          failureThreshold: 4
        lifecycle:
          preStop:
            sleep:
              seconds: 5 # keep serving until the pod is removed from the Services
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rollcall-dashboard
  namespace: {{ .Values.dashboard.namespace }}
  labels:
    {{- include "rollcall.labels" (list . "dashboard-forwarder") | nindent 4 }}
spec:
  maxUnavailable: 1
  # An unhealthy pod must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: dashboard-forwarder
# The Service names that the Dashboard requests through the API server's proxy. It does not
# name a port, so the port must be unnamed.
{{- range .Values.dashboard.services }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ . }}
  namespace: {{ $.Values.dashboard.namespace }}
  labels:
    {{- include "rollcall.labels" (list $ "dashboard-forwarder") | nindent 4 }}
spec:
  selector:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: dashboard-forwarder
  ports:
  - port: 8000
    targetPort: 8000
    protocol: TCP
{{- end }}
---
# The Dashboard sends its requests through the API server's service proxy. Its own manifests
# grant that too, but may stop doing so when the scraper is removed. A subject that does not
# exist is ignored.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rollcall-dashboard
  namespace: {{ .Values.dashboard.namespace }}
  labels:
    {{- include "rollcall.labels" (list . "dashboard-forwarder") | nindent 4 }}
rules:
- apiGroups: [""]
  resources: [services/proxy]
  resourceNames:
  {{- range .Values.dashboard.services }}
  - {{ . }}
  - http:{{ . }}
  {{- end }}
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rollcall-dashboard
  namespace: {{ .Values.dashboard.namespace }}
  labels:
    {{- include "rollcall.labels" (list . "dashboard-forwarder") | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: rollcall-dashboard
subjects:
{{- range .Values.dashboard.serviceAccounts }}
- kind: ServiceAccount
  name: {{ . }}
  namespace: {{ $.Values.dashboard.namespace }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
# Into aggregators, from forwarders: a namespace's name is a label that nobody can give
# to another one. The Dashboard's other pods are not let in.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-dashboard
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
          kubernetes.io/metadata.name: {{ .Values.dashboard.namespace }}
      podSelector:
        matchLabels:
          app.kubernetes.io/name: rollcall
          app.kubernetes.io/component: dashboard-forwarder
    ports:
    - port: 8000
      protocol: TCP
---
# Unless dashboard.allowedCIDRs is set, this allows all sources to reach forwarders,
# even in a namespace that denies ingress by
# default. The client is the API server, and no rule matches its address in every cluster.
# docs/security.md describes what this exposes and how to restrict it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-dashboard{{ if eq .Values.dashboard.namespace .Release.Namespace }}-forwarder{{ end }}
  namespace: {{ .Values.dashboard.namespace }}
  labels:
    {{- include "rollcall.labels" (list . "dashboard-forwarder") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: dashboard-forwarder
  policyTypes:
  - Ingress
  ingress:
  - ports:
    - port: 8000
      protocol: TCP
    {{- with .Values.dashboard.allowedCIDRs }}
    from:
    {{- range . }}
    - ipBlock:
        cidr: {{ quote . }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
