# Aggregators record no history of pods, workloads and events, and lose the rights to read them.
# With metrics-api, they still watch Pods. See docs/states.md.
#
# Events, workloads, requests, limits and most kube_* series are then missing. With metrics-api, the
# current states of pods remain. With kubectl, also delete the ClusterRole and the
# ClusterRoleBinding rollcall-states of an earlier installation.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: test
      path: /spec/template/spec/containers/0/args/5
      value: --watch-pods
    - op: replace
      path: /spec/template/spec/containers/0/args/5
      value: --record-states=false
- patch: |-
    $patch: delete
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRole
    metadata:
      name: rollcall-states
- patch: |-
    $patch: delete
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRoleBinding
    metadata:
      name: rollcall-states
