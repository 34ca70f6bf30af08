# The objects of the tenant who sets a silence in TestAlerts. Each pod of the Deployment has an alert.
apiVersion: v1
kind: List
items:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web, namespace: cafe}
  spec:
    replicas: 0
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec:
        containers: [{name: web, image: rollcall.test/workload:test, args: [pause]}]

- apiVersion: monitoring.coreos.com/v1
  kind: PrometheusRule
  metadata: {name: team, namespace: cafe}
  spec:
    groups:
    - name: team
      rules:
      - alert: WebRuns
        expr: max by (namespace, pod) (kube_pod_info)

- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: tenant, namespace: cafe}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}
  subjects: [{kind: User, name: tenant}]
