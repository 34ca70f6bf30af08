# Agents scrape the pods of their node: the targets of ServiceMonitors, PodMonitors and
# prometheus.io/scrape annotations, and the control plane. They use up to 1.2 GiB of disk space on
# each node. For 14 days of history, list scrape-two-weeks instead. See docs/applications.md.
#
# Agents also scrape Probes and ScrapeConfigs, and get a memory limit of 256Mi. Aggregators watch
# all monitors, Services, EndpointSlices, Ingresses, HTTPRoutes, IngressRoutes, TraefikServices
# and Pods, even with no-states. The NetworkPolicies of scraped pods must admit the agents.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
- rbac.yaml
- volume.yaml

patches:
- target:
    group: apps
    kind: DaemonSet
    name: rollcall-agent
  patch: |-
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --scrape}
    # The component scrape-two-weeks expects the budgets at the end.
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --max-series-disk=288Mi}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --max-copies-disk=768Mi}
    - {op: replace, path: /spec/template/spec/containers/0/resources/requests/memory, value: 64Mi}
    - {op: replace, path: /spec/template/spec/containers/0/resources/limits/memory, value: 256Mi}
- target:
    group: apps
    kind: Deployment
    name: rollcall-aggregator
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --scrape
    # The base has this flag too, but the component no-states removes that one.
    - op: add
      path: /spec/template/spec/containers/0/args/-
      value: --watch-pods
# Grafana derives $__rate_interval from timeInterval. This applies if the component grafana is listed earlier.
- target:
    kind: ConfigMap
    name: rollcall-grafana-datasource
  patch: |-
    - op: replace
      path: /data/rollcall.yaml
      value: |
        apiVersion: 1
        datasources:
        - name: Rollcall
          uid: rollcall
          type: prometheus
          access: proxy
          url: http://rollcall-aggregator.rollcall:8000
          jsonData:
            httpMethod: POST
            timeInterval: 30s
# kustomize cannot add up budgets. After the component two-weeks, this patch fails and prints its path.
- target:
    kind: ConfigMap
    name: rollcall-two-weeks
  patch: |-
    - {op: remove, path: /replace the components scrape and two-weeks with scrape-two-weeks}

# The component two-weeks explains the path.
replacements:
- source:
    kind: ConfigMap
    name: rollcall-scrape
    fieldPath: data.sizeLimit
  targets:
  - select:
      group: apps
      kind: DaemonSet
      name: rollcall-agent
    fieldPaths:
    - spec.template.spec.volumes.[name=^(data|no-token)$].emptyDir.sizeLimit
