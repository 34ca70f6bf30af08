# The Kubernetes Dashboard's graphs and kubectl top, and nothing else. See docs/dashboard.md.

# kubectl top and autoscalers.
metricsApi:
  enabled: true
  # Leaves out the admission policy that warns when helm uninstall removes that API.
  warnOnRemoval: false

# The Dashboard's namespace must exist.
dashboard:
  enabled: true

# Websites cannot read a forwarded port 8000. Turn this off if aggregators have a sidecar proxy.
aggregator:
  checkHost: true

# No events or workloads are recorded, and agents read only the kubelet's summary.
states:
  enabled: false
sources:
  proc: false

# An update keeps a node's history, but the deletion of its agent's pod does not.
copies:
  count: 0
