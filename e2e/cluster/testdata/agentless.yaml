# A Deployment on node-2, whose taint the agent does not tolerate. Its pod uses twice its request.
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: till, namespace: shop}
spec:
  selector: {matchLabels: {app: till}}
  template:
    metadata: {labels: {app: till}}
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: {kubernetes.io/hostname: node-2}
      tolerations: [{key: dedicated, operator: Exists}]
      containers:
      - name: burn
        image: rollcall.test/workload:test
        imagePullPolicy: Never
        args: [burn, --millicores=100, --memory=50000000]
        resources: {requests: {cpu: 50m}}
