# Defaults for the Secret rollcall-remote-write, whose keys take precedence.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-remote-write-defaults
  namespace: rollcall
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: agent
    app.kubernetes.io/part-of: rollcall
data:
  # Without proc and host, because the store may already have node_exporter's series.
  REMOTE_WRITE_SOURCES: cadvisor,kubelet
