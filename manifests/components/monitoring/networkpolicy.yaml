apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-metrics
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/part-of: rollcall
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: rollcall
  policyTypes:
  - Ingress
  ingress:
  - from:
    - namespaceSelector:
        matchLabels:
          rollcall-metrics/scraper: "true"
    ports:
    - port: 9812
      protocol: TCP
---
# The aggregators' replacement for metrics-server-prom.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-prometheus-compat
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
          rollcall-metrics/scraper: "true"
    ports:
    - port: 9100
      protocol: TCP
