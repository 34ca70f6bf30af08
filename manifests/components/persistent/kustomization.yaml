# Stores the history in /var/lib/rollcall on the node, where it survives the deletion of the
# agent's pod and a reboot. Only one agent can use the directory, so do not combine this with
# the component hand-over.
#
# The Pod Security levels "restricted" and "baseline" forbid hostPath, so the namespace
# becomes "privileged". A user who may create pods in it can then become root on any node.
# Warnings and audit stay at "restricted", so expect a warning about the agent.
#
# Without it, a new agent restores the history from a copy on another node. Use it on a single node,
# and if all nodes reboot together or all agents' pods may be deleted at once.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- path: agent.yaml
  target:
    group: apps
    kind: DaemonSet
    name: rollcall-agent
- target:
    kind: Namespace
    labelSelector: app.kubernetes.io/name=rollcall
  patch: |-
    - op: replace
      path: /metadata/labels/pod-security.kubernetes.io~1enforce
      value: privileged

# The init container uses the agent's image, which an overlay may have changed.
replacements:
- source:
    group: apps
    kind: DaemonSet
    name: rollcall-agent
    fieldPath: spec.template.spec.containers.[name=agent].image
  targets:
  - select:
      group: apps
      kind: DaemonSet
      name: rollcall-agent
    fieldPaths:
    - spec.template.spec.initContainers.[name=prepare].image
