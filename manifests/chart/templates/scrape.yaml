{{- include "rollcall.values" . -}}
{{- if .Values.scrape.enabled }}
# To find the targets. Pods are listed here too, because the ClusterRole rollcall-states is optional.
# There is no right to Secrets or ConfigMaps: a namespace grants get with a Role of its own.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-scrape
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
rules:
- apiGroups: [""]
  resources: [pods, services]
  verbs: [list, watch]
- apiGroups: [monitoring.coreos.com]
  resources: [podmonitors, probes, scrapeconfigs, servicemonitors]
  verbs: [list, watch]
# The addresses of Services without a selector, such as that of the API server.
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [list, watch]
# The hosts that Probes select, and the Services behind the backends of proxies.
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [list, watch]
# The other routes to Services. Their definitions need not be installed.
- apiGroups: [gateway.networking.k8s.io]
  resources: [httproutes]
  verbs: [list, watch]
- apiGroups: [traefik.io, traefik.containo.us]
  resources: [ingressroutes, traefikservices]
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rollcall-scrape
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rollcall-scrape
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: {{ .Release.Namespace }}
---
# Targets such as the API server receive this account's token, so it must have no other rights.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: rollcall-scraper
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
automountServiceAccountToken: false # no pod uses it
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall-scraper
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
rules:
- nonResourceURLs: [/metrics, /metrics/slis]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rollcall-scraper
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rollcall-scraper
subjects:
- kind: ServiceAccount
  name: rollcall-scraper
  namespace: {{ .Release.Namespace }}
---
# Aggregators may request tokens of that account only.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rollcall-scrape
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
rules:
- apiGroups: [""]
  resources: [serviceaccounts/token]
  resourceNames: [rollcall-scraper]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rollcall-scrape
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "aggregator") | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: rollcall-scrape
subjects:
- kind: ServiceAccount
  name: rollcall-aggregator
  namespace: {{ .Release.Namespace }}
{{- end }}
