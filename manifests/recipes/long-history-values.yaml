# Connects a cluster to a long-term store: see docs/long-history.md. Add it to the values that you have.
# The namespace must allow hostPath volumes. The store must not also get this cluster's series from
# kube-state-metrics, node_exporter or a Prometheus, or each series exists twice.

remoteWrite:
  # It has REMOTE_WRITE_URL, and the cluster's name as REMOTE_WRITE_LABELS=cluster=NAME.
  secret: rollcall-remote-write
  allSources: true
  kubePrometheusLabels: true
  # These copy all labels of an object, which can exceed a store's limit of 30 labels. A list of your own replaces this one.
  drop: ['{__name__=~"kube_.+_labels"}']
  # kube_*, ALERTS, up and recorded series.
  export:
    enabled: true

# What the dashboards of kube-prometheus-stack show.
states:
  enabled: true
sources:
  proc: true
  host: true
  kubeletMetrics: true
scrape:
  enabled: true

# The series ALERTS, and the alert about an export that stays behind.
alerts:
  enabled: true
