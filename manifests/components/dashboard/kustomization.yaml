# Replaces the Kubernetes Dashboard's metrics scraper with forwarders to Rollcall. Read
# docs/dashboard.md first: you must remove the scraper in a way that Helm does not undo.
#
# The namespace "kubernetes-dashboard" must exist. These objects are in two namespaces, so
# the kustomization that lists this component cannot set `namespace:`. For other namespaces,
# see docs/kustomize.md.
#
# Two forwarders run in the Dashboard's namespace, and any pod can query them.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
- forwarder.yaml
- services.yaml
- rbac.yaml
- networkpolicies.yaml

# Copy the aggregators' image, which an overlay may have changed.
replacements:
- source:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
    fieldPath: spec.template.spec.containers.[name=aggregator].image
  targets:
  - select:
      group: apps
      kind: Deployment
      name: rollcall-dashboard
    fieldPaths:
    - spec.template.spec.containers.[name=forwarder].image
# Copy the aggregators' namespace, which an overlay may have changed.
- source:
    version: v1
    kind: Service
    name: rollcall-aggregator
    fieldPath: metadata.namespace
  targets:
  - select:
      group: apps
      kind: Deployment
      name: rollcall-dashboard
    fieldPaths:
    - spec.template.spec.containers.[name=forwarder].env.[name=AGGREGATORS_NAMESPACE].value
  - select:
      group: networking.k8s.io
      kind: NetworkPolicy
      name: rollcall-dashboard
      namespace: rollcall
    fieldPaths:
    - metadata.namespace
