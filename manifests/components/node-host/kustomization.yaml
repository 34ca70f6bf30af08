# Agents read the node's network interfaces, connections and file systems, through a mount of
# its root directory. See docs/sources.md.
#
# The Pod Security levels "restricted" and "baseline" forbid hostPath, so the namespace
# becomes "privileged". A user who may create pods in it can then become root on any node.
# Warnings and audit stay at "restricted", so expect a warning about the agent.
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
      value: --sources=host
    # Without the propagation, the agent would miss new mounts, and keep removed ones busy.
    - op: add
      path: /spec/template/spec/containers/0/volumeMounts/-
      value: {name: host, mountPath: /host, readOnly: true, mountPropagation: HostToContainer}
    - op: add
      path: /spec/template/spec/volumes/-
      value: {name: host, hostPath: {path: /, type: Directory}}
- target:
    kind: Namespace
    labelSelector: app.kubernetes.io/name=rollcall
  patch: |-
    - op: replace
      path: /metadata/labels/pod-security.kubernetes.io~1enforce
      value: privileged
