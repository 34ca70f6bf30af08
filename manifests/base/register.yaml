# The register: which nodes had samples in which periods. Aggregators write the data. It is
# omitted here so that kubectl apply preserves it. kubectl replace would delete it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-register
  namespace: rollcall
  labels:
    app.kubernetes.io/component: aggregator
