# The component alerts, with the rules of PrometheusRule objects in addition. List only one of
# the two. See docs/rules.md.
#
# Whoever may create a PrometheusRule can send messages to your receivers.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

components:
- ../alerts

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
      value: --alert-prometheus-rules
