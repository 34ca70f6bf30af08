# The credentials of agents and aggregators. Aggregators write and renew the data. It is
# omitted here so that kubectl apply preserves it. kubectl replace would delete it.

# The CA's certificates and keys. No pod mounts this Secret, and these manifests grant only
# the aggregators access to it.
apiVersion: v1
kind: Secret
metadata:
  name: rollcall-authority
  namespace: rollcall
  labels:
    app.kubernetes.io/component: aggregator
type: Opaque
---
# gossip.keys: gives access to the roster, but not to samples.
apiVersion: v1
kind: Secret
metadata:
  name: rollcall-gossip
  namespace: rollcall
  labels:
    app.kubernetes.io/component: aggregator
type: Opaque
---
# ca.crt: the CA's certificates, with which agents verify aggregators.
# anchor.crt: the ten-year trust anchor, for clients of port 8443 that keep a copy.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-trust
  namespace: rollcall
  labels:
    app.kubernetes.io/component: aggregator
