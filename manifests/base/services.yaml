# Agents resolve this name to join gossip and to request certificates. It lists only
# aggregators, because 5000 agents do not fit into a DNS response. It includes those that
# are not ready, because an aggregator becomes ready only after it has joined.
apiVersion: v1
kind: Service
metadata:
  name: rollcall-members
  namespace: rollcall
  labels:
    app.kubernetes.io/component: aggregator
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
  ports:
  - name: gossip-tcp
    port: 7946
    targetPort: gossip-tcp
    protocol: TCP
  - name: gossip-udp
    port: 7946
    targetPort: gossip-udp
    protocol: UDP
  - name: enrol
    port: 9810
    targetPort: enrol
    protocol: TCP
---
# Port 8000, for the namespaces that the NetworkPolicy rollcall-api allows.
apiVersion: v1
kind: Service
metadata:
  name: rollcall-aggregator
  namespace: rollcall
  labels:
    app.kubernetes.io/component: aggregator
spec:
  selector:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: aggregator
  ports:
  - name: http
    appProtocol: http
    port: 8000
    targetPort: http
    protocol: TCP
