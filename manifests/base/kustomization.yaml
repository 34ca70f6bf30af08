apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

# The namespace of all namespaced objects. An overlay can change it, because no other file
# repeats it.
namespace: rollcall

resources:
- namespace.yaml
- identity.yaml
- register.yaml
- networkpolicies.yaml
- services.yaml
- aggregator-rbac.yaml
- states-rbac.yaml
- aggregator.yaml
- agent-rbac.yaml
- agent.yaml

# These labels are not added to selectors, which are immutable. Selectors use only name and
# component, and are written out in each file.
labels:
- includeTemplates: true
  pairs:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/part-of: rollcall

# No images are published yet. Set the registry and tag in an overlay.
images:
- name: rollcall-agent
  newTag: v0.7.0
- name: rollcall-aggregator
  newTag: v0.7.0
