# Rollcall in place of metrics-server and kube-prometheus-stack. While either still runs, follow
# docs/kube-prometheus-stack.md. The namespace must allow hostPath volumes. A cluster that never had
# the Prometheus operator needs its CRDs: see "Install the CRDs" in docs/install.md.

# kubectl top, autoscalers, and the authenticated port.
metricsApi:
  enabled: true

# The same as kube-prometheus-stack's default. It takes up to 11.4 GiB of disk on each node.
retention: 10d
persistence:
  type: hostPath

# The metrics of node_exporter, cAdvisor and the kubelet.
sources:
  host: true
  kubeletMetrics: true

# ServiceMonitors, PodMonitors, Probes, ScrapeConfigs, the control plane and CoreDNS.
scrape:
  enabled: true
  # kube-prometheus-stack ignores prometheus.io/scrape. A pod that also has a monitor could count twice.
  annotations: false

alerts:
  # Messages go to the URLs in this Secret, once you have created it.
  secret: rollcall-notify
  prometheusRules: true
  # The namespace of kube-prometheus-stack. Its rules and monitors see the whole cluster.
  trustedNamespaces: [monitoring]
  # Where one of the stack's alerts is loaded, it replaces the built-in alert for the same fault.
  twins: stack

# A data source and dashboards for your Grafana. Once its namespace exists, name it in grafana.namespace.
grafana:
  enabled: true
