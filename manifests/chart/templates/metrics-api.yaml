{{- include "rollcall.values" . -}}
{{- if include "rollcall.authenticatedPort" . }}
# The API server connects to this Service. Its name must match the aggregators' certificates
# (--resource-service).
apiVersion: v1
kind: Service
metadata:
  name: rollcall-metrics-api
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
  {{- with (.Values.metricsApi.service).annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  # Only ready aggregators receive requests, so none fails during an update. An aggregator
  # connects to the agents before it becomes ready. Without any agent it is ready after 5 s,
  # because an unavailable API breaks discovery and blocks the deletion of namespaces.
  selector:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
  ports:
  - name: https
    appProtocol: https
    port: 443
    targetPort: metrics-api
    protocol: TCP
---
# The rights needed to serve metrics.k8s.io, in addition to those of the base.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-metrics-api
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
rules:
# For the nodes of pods, and the labels by which HorizontalPodAutoscalers select them.
- apiGroups: [""]
  resources: [pods]
  verbs: [list, watch]
# To find a tenant's namespaces without an access review for each namespace of the cluster.
- apiGroups: [rbac.authorization.k8s.io]
  resources: [rolebindings]
  verbs: [list, watch]
# For the CAs that verify the API server and clients. kube-system has a Role for this, but
# an overlay's namespace would move its RoleBinding. Only one ConfigMap in a cluster has
# this name.
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [extension-apiserver-authentication]
  verbs: [get, list, watch]
# Aggregators write their CA to the APIServices. They select by metadata.name, so
# resourceNames also covers list and watch. When their namespace is deleted, they delete the
# APIServices, which would otherwise block that deletion.
- apiGroups: [apiregistration.k8s.io]
  resources: [apiservices]
  resourceNames: [v1beta1.metrics.k8s.io, v1.metrics.k8s.io]
  verbs: [list, watch, update, delete]
# To detect the deletion of their own namespace. An overlay may change its name, so there is
# no resourceNames.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rollcall-metrics-api
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rollcall-metrics-api
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: {{ .Release.Namespace }}
---
# To authenticate and authorize callers.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rollcall-metrics-api-auth-delegator
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: {{ .Release.Namespace }}
---
# A user who may view a namespace may read the metrics of its pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-metrics-reader
  labels:
    {{- include "rollcall.labels" (list . "") | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [metrics.k8s.io]
  resources: [pods, nodes]
  verbs: [get, list]
{{- if .Values.networkPolicy.enabled }}
---
# Allows all sources, because no podSelector matches the API server. This port authenticates
# and authorizes every request.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-metrics-api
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
  - ports:
    - port: {{ .Values.metricsApi.port }}
      protocol: TCP
{{- end }}
{{- end }}
