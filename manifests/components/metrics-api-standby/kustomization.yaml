# Aggregators serve metrics.k8s.io on port 8443, but are not registered with the API server.
# An existing metrics-server stays in use, so you can compare results before you switch. See
# docs/replace-metrics-server.md.
#
# Aggregators watch all Pods, even with no-states.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
- service.yaml
- rbac.yaml
- networkpolicy.yaml
- removal-warning.yaml

patches:
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --resource-metrics
    - op: add
      path: /spec/template/spec/containers/0/ports/-
      value:
        name: metrics-api
        containerPort: 8443
        protocol: TCP
