# Rollcall serves metrics.k8s.io, for kubectl top, HorizontalPodAutoscalers and the
# VerticalPodAutoscaler. This replaces an existing metrics-server, so read
# docs/replace-metrics-server.md first.
#
# Aggregators open the authenticated port 8443, and watch all Pods, even with no-states.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

components:
- ../metrics-api-standby

resources:
- apiservice.yaml
