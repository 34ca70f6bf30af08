# Aggregators read the kubelets of nodes that cannot run the agent, such as Windows nodes,
# Fargate and virtual kubelets. See docs/agentless.md.
#
# Aggregators get the right to read every kubelet's statistics. These nodes have only a short
# history.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
- rbac.yaml

patches:
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --agentless
