# The objects of TestSources.
apiVersion: v1
kind: List
items:
- apiVersion: v1
  kind: Pod
  metadata: {name: busy, namespace: shop}
  spec:
    nodeName: node-1
    terminationGracePeriodSeconds: 1
    containers:
    - name: throttled
      image: &image rollcall.test/workload:test
      args: [burn, --millicores=300]
      resources: {requests: {cpu: 50m}, limits: {cpu: 50m}}
    - name: roomy
      image: *image
      args: [burn, --millicores=10]
      resources: {requests: {cpu: 10m}, limits: {cpu: 500m}}

- apiVersion: v1
  kind: Pod
  metadata: {name: writer, namespace: shop}
  spec:
    nodeName: node-2
    terminationGracePeriodSeconds: 1
    containers:
    - name: write
      image: *image
      args: [write, --file=/data/file, --bytes=262144]
      volumeMounts: [{name: data, mountPath: /data}]
    volumes: [{name: data, emptyDir: {}}]

# Prometheus reads the kubelets' metrics as this account.
- apiVersion: v1
  kind: ServiceAccount
  metadata: {name: prometheus, namespace: shop}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  metadata: {name: prometheus}
  rules: [{apiGroups: [""], resources: [nodes/metrics], verbs: [get]}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  metadata: {name: prometheus}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: prometheus}
  subjects: [{kind: ServiceAccount, name: prometheus, namespace: shop}]
