# In an update, the new agent starts beside the old one and takes over its history. This keeps
# the history where there are no copies: in the update from a version without them, with
# --copies=0, and on a single node. See docs/update.md.
#
# On a full node, the second agent evicts a pod of lower priority. Do not combine this with the
# component persistent, whose directory only one agent can use.
#
# The Helm chart chooses this strategy by itself if it detects that there are no copies.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target:
    group: apps
    kind: DaemonSet
    name: rollcall-agent
  patch: |-
    - op: replace
      path: /spec/updateStrategy/rollingUpdate
      value: {maxSurge: 10%, maxUnavailable: 0}
