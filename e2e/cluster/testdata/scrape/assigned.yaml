# Targets that are not pods. The test serves them at 10.99.0.1, in the cluster's sandbox.
apiVersion: v1
kind: List
items:
- apiVersion: v1
  kind: Service
  metadata: {name: database, namespace: kube-system, labels: {app: database}}
  spec:
    clusterIP: None
    ports: [{name: metrics, port: 19101}]
# Kubernetes mirrors this to an EndpointSlice.
- apiVersion: v1
  kind: Endpoints
  metadata: {name: database, namespace: kube-system}
  subsets: [{addresses: [{ip: 10.99.0.1}], ports: [{name: metrics, port: 19101}]}]
- apiVersion: monitoring.coreos.com/v1
  kind: ServiceMonitor
  metadata: {name: database, namespace: kube-system}
  spec:
    selector: {matchLabels: {app: database}}
    endpoints: [{port: metrics, interval: 15s}]

- apiVersion: monitoring.coreos.com/v1alpha1
  kind: ScrapeConfig
  metadata: {name: machine, namespace: kube-system}
  spec:
    jobName: machine
    scrapeInterval: 15s
    staticConfigs: [{targets: ["10.99.0.1:19102"], labels: {rack: a}}]

- apiVersion: v1
  kind: Service
  metadata: {name: blackbox, namespace: kube-system}
  spec:
    ports: [{name: http, port: 9115}]
- apiVersion: discovery.k8s.io/v1
  kind: EndpointSlice
  metadata: {name: blackbox, namespace: kube-system, labels: {kubernetes.io/service-name: blackbox}}
  addressType: IPv4
  endpoints: [{addresses: [10.99.0.1]}]
  ports: [{name: http, port: 19115}]
- apiVersion: monitoring.coreos.com/v1
  kind: Probe
  metadata: {name: site, namespace: kube-system}
  spec:
    jobName: site
    interval: 15s
    module: page
    prober: {url: "blackbox:9115", path: /probe}
    targets:
      staticConfig:
        static: ["http://10.99.0.1:19102/metrics", "http://10.99.0.1:19102/missing"]
        labels: {team: web}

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
