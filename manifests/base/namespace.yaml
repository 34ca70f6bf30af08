apiVersion: v1
kind: Namespace
metadata:
  name: rollcall
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/audit: restricted
    pod-security.kubernetes.io/warn: restricted
---
# Some clusters, such as GKE, admit pods of the system priority classes only in namespaces
# with a quota for them. 1G pods is in effect unlimited.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: rollcall-critical-pods
  namespace: rollcall
spec:
  hard:
    pods: 1G
  scopeSelector:
    matchExpressions:
    - scopeName: PriorityClass
      operator: In
      values:
      - system-node-critical
      - system-cluster-critical
