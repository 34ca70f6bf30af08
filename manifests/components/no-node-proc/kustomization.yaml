# Agents do not read the node's CPU modes, memory, load and disks from /proc. See docs/sources.md.
#
# These metrics are then missing or approximated.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target:
    group: apps
    kind: DaemonSet
    name: rollcall-agent
  patch: |-
    - op: test
      path: /spec/template/spec/containers/0/args/6
      value: --sources=proc
    - op: remove
      path: /spec/template/spec/containers/0/args/6
