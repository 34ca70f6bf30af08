# Values for Grafana's chart, not for Rollcall's. See docs/grafana.md.

# Rollcall as the default data source. It has the name and uid of kube-prometheus-stack's, to which
# many dashboards refer.
datasources:
  default.yaml:
    apiVersion: 1
    datasources:
    - name: Prometheus
      uid: prometheus
      type: prometheus
      access: proxy
      isDefault: true
      # The second part of the host is Rollcall's namespace.
      url: http://rollcall-aggregator.rollcall:8000
      jsonData:
        httpMethod: POST
        # Keep this equal to Rollcall's scrape.interval.
        timeInterval: 30s

sidecar:
  # The charts of applications put their dashboards into their own namespaces.
  dashboards:
    enabled: true
    searchNamespace: ALL
    resource: configmap
  # Only from Grafana's namespace, so that a tenant cannot add or replace a data source.
  datasources:
    enabled: true
