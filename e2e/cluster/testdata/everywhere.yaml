# A pod on each node, so that the namespace's sum changes if a node's history is lost.
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: cart, namespace: shop}
spec:
  selector: {matchLabels: {app: cart}}
  template:
    metadata: {labels: {app: cart}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: burn
        image: rollcall.test/workload:test
        imagePullPolicy: Never
        args: [burn, --millicores=20]
