# Aggregators run in their node's network, for an API server that cannot reach pods. See
# docs/platforms.md.
#
# It includes the component loopback. Pod Security is no longer enforced in the namespace.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

# No NetworkPolicy protects port 8000 there.
components:
- ../loopback

patches:
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: add
      path: /spec/template/spec/hostNetwork
      value: true
    - op: add
      path: /spec/template/spec/dnsPolicy
      value: ClusterFirstWithHostNet
    # Port 9100 has no authentication either, and node_exporter uses it.
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --prometheus-compat-listen=
    # A node has ports for one aggregator, and there may be no spare node.
    - op: replace
      path: /spec/strategy/rollingUpdate
      value: {maxUnavailable: 1, maxSurge: 0}
# Aggregators now match no podSelector. These ports require the gossip key, a certificate or a token.
- target:
    kind: NetworkPolicy
    name: rollcall-(gossip|peer|enrol)
  patch: |-
    - op: remove
      path: /spec/ingress/0/from
- target:
    kind: Namespace
    labelSelector: app.kubernetes.io/name=rollcall
  patch: |-
    - op: replace
      path: /metadata/labels/pod-security.kubernetes.io~1enforce
      value: privileged
