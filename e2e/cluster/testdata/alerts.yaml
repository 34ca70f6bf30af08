# The objects of TestAlerts. The node with the label doomed has a taint, and is powered off.
apiVersion: v1
kind: List
items:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: crash, namespace: shop}
  spec:
    selector: {matchLabels: {app: crash}}
    template:
      metadata: {labels: {app: crash}}
      spec:
        containers: [{name: crash, image: &image rollcall.test/workload:test, args: [unknown]}]

- apiVersion: v1
  kind: Pod
  metadata: {name: leak, namespace: shop}
  spec:
    containers:
    - name: leak
      image: *image
      args: [leak, --marker=/data/leaked]
      resources: {limits: {memory: 32Mi}}
      volumeMounts: [{name: data, mountPath: /data}]
    volumes: [{name: data, emptyDir: {}}]

# The test rolls out a version that no node can run.
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web, namespace: shop}
  spec:
    progressDeadlineSeconds: 60
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec:
        containers: [{name: web, image: *image, args: [pause]}]

# It is not evicted when its node dies.
- apiVersion: v1
  kind: Pod
  metadata: {name: resident, namespace: shop}
  spec:
    nodeSelector: {doomed: "true"}
    tolerations: [{operator: Exists}]
    containers: [{name: resident, image: *image, args: [pause]}]

- apiVersion: monitoring.coreos.com/v1
  kind: PrometheusRule
  metadata: {name: team, namespace: shop}
  spec:
    groups:
    - name: team
      rules:
      # It reads samples, which end when the node dies.
      - alert: ResidentUsesMemory
        expr: max by (namespace, pod) (container_memory_working_set_bytes{container="resident"}) > 0
      # It also tries to pass for another namespace.
      - alert: SeesNamespace
        expr: count by (namespace) (kube_pod_info)
        labels: {seen: "{{ $labels.namespace }}", namespace: kube-system}
      - alert: SeesNodes
        expr: count(kube_node_info) or count(node_memory_working_set_bytes)
