# OpenShift assigns user and group IDs from the namespace's range, and rejects pods that set
# others. List this after the component dashboard. See docs/platforms.md.
#
# This component removes the IDs. It cannot be combined with persistent.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
- target:
    group: apps
    labelSelector: app.kubernetes.io/name=rollcall
  patch: |-
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: any
    spec:
      template:
        spec:
          securityContext:
            runAsUser: null
            runAsGroup: null
            fsGroup: null
