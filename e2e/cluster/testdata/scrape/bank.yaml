# A second tenant, whose application requires a token from a Secret.
apiVersion: v1
kind: List
items:
- apiVersion: v1
  kind: Secret
  metadata: {name: metrics-token, namespace: bank}
  stringData: {token: token-of-the-ledger}
- apiVersion: v1
  kind: Pod
  metadata: {name: ledger, namespace: bank, labels: {app: ledger}}
  spec:
    nodeName: node-1
    terminationGracePeriodSeconds: 1
    containers:
    - name: app
      image: rollcall.test/workload:test
      args: [export, --prefix=bank]
      env: [{name: TOKEN, valueFrom: {secretKeyRef: {name: metrics-token, key: token}}}]
      ports: [{name: http, containerPort: 8080}]
- apiVersion: monitoring.coreos.com/v1
  kind: PodMonitor
  metadata: {name: ledger, namespace: bank}
  spec:
    selector: {matchLabels: {app: ledger}}
    podMetricsEndpoints:
    - port: http
      interval: 15s
      authorization: {credentials: {name: metrics-token, key: token}}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: tenant, namespace: bank}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
  subjects: [{kind: ServiceAccount, name: default, namespace: bank}]
