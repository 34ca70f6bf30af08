# Alertmanager's API has no authentication, so any pod could otherwise silence all alerts. Its chart has no NetworkPolicy.
# Apply this in Alertmanager's namespace. Add your other senders, such as Loki's ruler, and Grafana.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: alertmanager
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: alertmanager, app.kubernetes.io/instance: alertmanager}
  policyTypes: [Ingress]
  ingress:
  - from:
    # The name is Rollcall's namespace.
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: rollcall}
      podSelector:
        matchLabels: {app.kubernetes.io/name: rollcall, app.kubernetes.io/component: aggregator}
    ports:
    - {port: 9093, protocol: TCP}
  - from:
    - podSelector:
        matchLabels: {app.kubernetes.io/name: alertmanager, app.kubernetes.io/instance: alertmanager}
    ports:
    - {port: 9094, protocol: TCP}
    - {port: 9094, protocol: UDP}
