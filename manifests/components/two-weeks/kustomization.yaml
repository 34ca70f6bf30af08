# Agents keep 14 days of history instead of one, and use up to 5.5 GiB of disk space on each node.
# Add the component persistent too, or each update moves all of it. See docs/retention.md.
#
# With scraping, list scrape-two-weeks instead.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
- volume.yaml

patches:
- target:
    group: apps
    kind: DaemonSet
    name: rollcall-agent
  patch: |-
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --metric-duration=336h}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --max-disk=896Mi}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --max-series-disk=672Mi}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --max-copies-disk=3584Mi}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --stop-timeout=10m}
    - {op: replace, path: /spec/template/spec/terminationGracePeriodSeconds, value: 612}
    # A hung agent moves no data, so it does not get that long.
    - {op: add, path: /spec/template/spec/containers/0/startupProbe/terminationGracePeriodSeconds, value: 30}
    - {op: add, path: /spec/template/spec/containers/0/livenessProbe/terminationGracePeriodSeconds, value: 30}
# kustomize cannot add up budgets. After the component scrape, this patch fails and prints its path.
- target:
    kind: ConfigMap
    name: rollcall-scrape
  patch: |-
    - {op: remove, path: /replace the components scrape and two-weeks with scrape-two-weeks}

# After the component persistent, the volume "data" has no size limit, and kustomize fails if a path
# matches nothing. So the path also matches that component's volume "no-token", which stays empty.
replacements:
- source:
    kind: ConfigMap
    name: rollcall-two-weeks
    fieldPath: data.sizeLimit
  targets:
  - select:
      group: apps
      kind: DaemonSet
      name: rollcall-agent
    fieldPaths:
    - spec.template.spec.volumes.[name=^(data|no-token)$].emptyDir.sizeLimit
