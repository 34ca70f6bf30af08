{{- include "rollcall.values" . -}}
{{- if .Values.networkPolicy.enabled }}
# These policies have no effect unless the network plugin enforces them. Traffic from a
# pod's own node is always allowed, so probes and kubectl port-forward work.
#
# Only ingress is restricted. Agents connect to their kubelet and aggregators to the API
# server, and no egress rule matches those addresses in every cluster.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-default-deny
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "") | nindent 4 }}
spec:
  # Rollcall's pods only: the namespace may be shared.
  podSelector:
    matchLabels:
      app.kubernetes.io/name: rollcall
  policyTypes:
  - Ingress
---
# Gossip between all agents and aggregators.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-gossip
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
  - ports:
    - port: 7946
      protocol: TCP
    - port: 7946
      protocol: UDP
    {{- /* Aggregators in the node's network match no podSelector. */}}
    {{- if not .Values.aggregator.hostNetwork }}
    from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: rollcall
    {{- end }}
---
# The agents' peer API. Its clients are aggregators, the agents that hold copies of a node's
# history and, during a handover, the new agent of the same node.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-peer
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "rollcall.labels" (list . "agent") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: agent
  policyTypes:
  - Ingress
  ingress:
  - ports:
    - port: 9810
      protocol: TCP
    {{- if not .Values.aggregator.hostNetwork }}
    from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: rollcall
          app.kubernetes.io/component: aggregator
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: rollcall
          app.kubernetes.io/component: agent
    {{- end }}
---
# Agents request certificates from aggregators. Aggregators query each other for the state
# of their gossip keys, and for their change logs.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-enrol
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
    - port: 9810
      protocol: TCP
    {{- if not .Values.aggregator.hostNetwork }}
    from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: rollcall
          app.kubernetes.io/component: agent
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: rollcall
          app.kubernetes.io/component: aggregator
    {{- end }}
---
# Port 8000 has no authentication, so this policy is its only protection. To allow a
# namespace:
#   kubectl label namespace NAME rollcall-metrics/client=true
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-api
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
          rollcall-metrics/client: "true"
    {{- if and .Values.grafana.enabled .Values.grafana.namespace }}
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: {{ quote .Values.grafana.namespace }}
    {{- end }}
    ports:
    - port: 8000
      protocol: TCP
  # An aggregator that restarts while the API server is down relays its requests to another.
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: rollcall
          app.kubernetes.io/component: aggregator
    ports:
    - port: 8000
      protocol: TCP
{{- end }}
