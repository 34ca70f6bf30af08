# Allows forwarders, but not the Dashboard's other pods, to reach aggregators. Kubernetes
# sets the label with the namespace's name, so it cannot be forged.
#
# Both policies have the same name on purpose. If a `namespace:` moves them into one
# namespace, kustomize fails instead of producing a broken installation.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-dashboard
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
    app.kubernetes.io/part-of: rollcall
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
          kubernetes.io/metadata.name: kubernetes-dashboard
      podSelector:
        matchLabels:
          app.kubernetes.io/name: rollcall
          app.kubernetes.io/component: dashboard-forwarder
    ports:
    - port: 8000
      protocol: TCP
---
# Allows all sources to reach forwarders, even in a namespace that denies ingress by
# default. The client is the API server, and no rule matches its address in every cluster.
# docs/security.md describes what this exposes and how to restrict it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-dashboard
  namespace: kubernetes-dashboard
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: dashboard-forwarder
    app.kubernetes.io/part-of: rollcall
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
