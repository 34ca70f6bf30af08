# The application that both servers scrape, and the other targets of monitors.yaml.
apiVersion: v1
kind: List
items:
# A DaemonSet has a pod on each node, and does not replace that of a deleted node.
- apiVersion: apps/v1
  kind: DaemonSet
  metadata: {name: checkout, namespace: shop}
  spec:
    selector: {matchLabels: {app: checkout}}
    updateStrategy: {rollingUpdate: {maxSurge: 100%, maxUnavailable: 0}}
    template:
      metadata: {labels: {app: checkout, version: v1}}
      spec:
        terminationGracePeriodSeconds: 1
        containers:
        - name: app
          image: &image rollcall.test/workload:test
          args: [export, --prefix=shop]
          ports: [{name: http, containerPort: 8080}]
          resources: {requests: {cpu: 100m}} # Other pods of its node must not delay a scrape.
- apiVersion: v1
  kind: Service
  metadata:
    name: checkout-metrics
    namespace: shop
    labels: {app.kubernetes.io/name: checkout, app.kubernetes.io/part-of: store}
    annotations: {example.com/team: payments}
  spec:
    selector: {app: checkout}
    ports: [{name: metrics, port: 80, targetPort: http}]
# It names the port of the container instead of the Service's.
- apiVersion: monitoring.coreos.com/v1
  kind: ServiceMonitor
  metadata: {name: wrong-port, namespace: shop}
  spec:
    selector: {matchLabels: {app.kubernetes.io/name: checkout}}
    endpoints: [{port: http, interval: 15s}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: tenant, namespace: shop}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
  subjects: [{kind: ServiceAccount, name: default, namespace: shop}]

# The cluster's API server is a plain process. This pod stands in for the static pod of kubeadm.
- apiVersion: v1
  kind: Pod
  metadata: {name: kube-apiserver-node-1, namespace: kube-system, labels: {component: kube-apiserver}}
  spec:
    nodeName: node-1
    hostNetwork: true
    terminationGracePeriodSeconds: 1
    containers:
    - name: kube-apiserver
      image: *image
      args: [forward, "--listen=:6443", "--to=10.99.0.1:6443"]
      ports: [{name: probe-port, containerPort: 6443}]
- apiVersion: v1
  kind: Service
  metadata: {name: coredns-metrics, namespace: kube-system, labels: {app: coredns-metrics, jobLabel: coredns}}
  spec:
    clusterIP: None
    selector: {k8s-app: kube-dns}
    ports: [{name: http-metrics, port: 9153, targetPort: 9153}]

- apiVersion: v1
  kind: ServiceAccount
  metadata: {name: prometheus, namespace: kube-system}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  metadata: {name: prometheus}
  rules:
  - {apiGroups: [""], resources: [endpoints, pods, services], verbs: [list, watch]}
  - {nonResourceURLs: [/metrics], verbs: [get]}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  metadata: {name: prometheus}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: prometheus}
  subjects: [{kind: ServiceAccount, name: prometheus, namespace: kube-system}]
