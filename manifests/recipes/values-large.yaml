# Up to 5000 nodes. Pass this file after your other values.

aggregator:
  # Dashboards about the whole cluster, and pages of more than its last hour, need more than the default of 5 s. Many proxies wait 60 s.
  requestTimeout: 55s
  # The default of 40 saves memory, which is reserved here anyway.
  gcPercent: 100
  # Each aggregator evaluates all rules. With a retention of several days, set both amounts of memory to 3Gi.
  resources:
    requests:
      cpu: "2"
      memory: 2Gi
    limits:
      memory: 2Gi
