# Pods whose throttling and disk I/O are known.
apiVersion: v1
kind: List
items:
- apiVersion: v1
  kind: Pod
  metadata: {name: busy, namespace: factory}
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
  metadata: {name: writer, namespace: factory}
  spec:
    nodeName: node-2
    terminationGracePeriodSeconds: 1
    containers:
    - name: write
      image: *image
      args: [write, --file=/data/file, --bytes=262144]
      volumeMounts: [{name: data, mountPath: /data}]
    volumes: [{name: data, emptyDir: {}}]
