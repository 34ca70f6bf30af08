# Rollcall on one node, or on a few. The namespace must allow hostPath volumes.

# Queries and alerts pause while it restarts. Agents keep sampling.
aggregator:
  replicas: 1

# The history stays on the node's disk, so it survives a reboot without a copy on another node.
persistence:
  type: hostPath

# Messages go to the URLs in this Secret, once you have created it.
alerts:
  secret: rollcall-notify

# CPU throttling and disk I/O of containers.
sources:
  kubeletMetrics: true
