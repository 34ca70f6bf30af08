# Keeps websites from reading port 8000 while kubectl port-forward runs. Requests from loopback
# must then name localhost or an IP address as their Host.
#
# Do not use it if aggregators have a sidecar proxy, as in a service mesh, which also connects from loopback.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --check-host
