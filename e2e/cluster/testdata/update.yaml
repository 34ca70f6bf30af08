# A pod that is killed once for lack of memory.
apiVersion: v1
kind: Pod
metadata: {name: leak, namespace: shop}
spec:
  containers:
  - name: leak
    image: rollcall.test/workload:test
    args: [leak, --marker=/data/leaked]
    resources: {limits: {memory: 32Mi}}
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, emptyDir: {}}]
