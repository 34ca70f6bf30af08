# Rollcall serves external.metrics.k8s.io, for autoscaling on metrics such as a queue's length. Only
# one provider can serve that API. This replaces KEDA or an adapter, so read docs/autoscaling.md first.
# It works with or without custom-metrics.
#
# List it after one component of each line. It includes none, because kustomize rejects duplicates.
#   metrics-api-standby, metrics-api or metrics-api-v1
#   scrape or scrape-two-weeks
#
# The Helm value implies scrape and metrics-api-standby.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
- rbac.yaml
- apiservice.yaml

patches:
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --external-metrics

# These change nothing, but fail the build if one of those components is missing. The APIService
# would then be unavailable, which blocks the deletion of namespaces.
replacements:
- source: {kind: Service, name: rollcall-metrics-api, fieldPath: metadata.name}
  targets:
  - select: {kind: APIService, name: v1beta1.external.metrics.k8s.io}
    fieldPaths: [spec.service.name]
- source: {kind: ClusterRoleBinding, name: rollcall-scrape, fieldPath: roleRef.kind}
  targets:
  - select: {kind: ClusterRoleBinding, name: rollcall-external-metrics}
    fieldPaths: [roleRef.kind]
