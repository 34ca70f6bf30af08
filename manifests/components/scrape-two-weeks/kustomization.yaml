# The components scrape and two-weeks in one, because kustomize cannot add up their disk budgets.
# List neither of them with it. Agents use up to 16 GiB of disk space on each node. Add the component
# persistent too, or each update moves all of it. See docs/retention.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

components:
- ../scrape

resources:
- volume.yaml

patches:
- target:
    group: apps
    kind: DaemonSet
    name: rollcall-agent
  patch: |-
    # Remove the budgets for one day. The index -1 is the last flag.
    - {op: test, path: /spec/template/spec/containers/0/args/-1, value: --max-copies-disk=768Mi}
    - {op: remove, path: /spec/template/spec/containers/0/args/-1}
    - {op: test, path: /spec/template/spec/containers/0/args/-1, value: --max-series-disk=288Mi}
    - {op: remove, path: /spec/template/spec/containers/0/args/-1}
    # The rest is the component two-weeks, with larger budgets for series and copies.
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --metric-duration=336h}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --max-disk=896Mi}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --max-series-disk=4256Mi}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --max-copies-disk=10752Mi}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --stop-timeout=10m}
    - {op: replace, path: /spec/template/spec/terminationGracePeriodSeconds, value: 612}
    - {op: add, path: /spec/template/spec/containers/0/startupProbe/terminationGracePeriodSeconds, value: 30}
    - {op: add, path: /spec/template/spec/containers/0/livenessProbe/terminationGracePeriodSeconds, value: 30}

replacements:
- source:
    kind: ConfigMap
    name: rollcall-scrape-two-weeks
    fieldPath: data.sizeLimit
  targets:
  - select:
      group: apps
      kind: DaemonSet
      name: rollcall-agent
    fieldPaths:
    - spec.template.spec.volumes.[name=^(data|no-token)$].emptyDir.sizeLimit
