# The source of the replacement in kustomization.yaml. It is not installed.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-scrape
  annotations:
    config.kubernetes.io/local-config: "true"
data:
  # Twice --max-disk, plus --max-series-disk and --max-copies-disk.
  sizeLimit: 1312Mi
