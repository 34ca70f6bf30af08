# Turns off the verification of kubelet certificates, which kubeadm self-signs by default.
# An attacker on the network can then impersonate a kubelet and capture an agent's token.
# Prefer serverTLSBootstrap or --kubelet-certificate-authority: see docs/install.md.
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
      value: --kubelet-insecure-tls
# This has an effect only with the component agentless.
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --kubelet-insecure-tls
