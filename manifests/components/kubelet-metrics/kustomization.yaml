# Agents read CPU throttling, disk I/O and packets from cAdvisor, and the kubelet's own
# metrics. This costs the kubelet CPU: see docs/sources.md.
#
# Agents get the right to read nodes/metrics. A full node's kubelet uses about 0.5 s more CPU per
# minute.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target:
    group: apps
    kind: DaemonSet
    name: rollcall-agent
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --sources=cadvisor,kubelet
- target:
    kind: ClusterRole
    name: rollcall-agent
  patch: |-
    - op: add
      path: /rules/0/resources/-
      value: nodes/metrics
