# The built-in alerts that exist only while targets are scraped. The notes of builtin.yaml apply.
groups:
- name: targets
  rules:
  # A tenant chooses its jobs, so topk keeps it from exceeding the rule's limit of alerts.
  # The window applies to each target, whereas "for" could span a succession of pods.
  # ../down_targets.go queries the part within the aggregations, for silences and exceptions.
  - alert: ScrapeTargetDown
    expr: |
      topk by (namespace) (10, count by (namespace, job) (
        max_over_time(up{job!~"kubelet|kube-state-metrics"}[14m]) == 0
        and up{job!~"kubelet|kube-state-metrics"}
        and up{job!~"kubelet|kube-state-metrics"} offset 14m
      ))
    for: 1m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: A target has been down for 15 minutes.
      description: Rollcall cannot scrape {{ $value }} target{{ if gt $value 1.0 }}s{{ end }} of the job {{ $labels.job }}{{ with $labels.namespace }} in {{ . }}{{ end }}. Alerts that need the missing metrics will not fire.
      action: Read the errors with kubectl rollcall targets.
      link: /targets

  - alert: RollcallMonitorRefused
    expr: max by (namespace, kind, name) (rollcall_monitor_refused) == 1
    for: 15m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: A monitor or one of its endpoints is refused, so its targets are not scraped.
      description: Rollcall refuses {{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }}.
      action: Change or remove the monitor, or grant what it needs. Read the reason for each endpoint with kubectl rollcall targets.
      link: /targets

# Package requests runs the checks behind these series, which include the wait, and adds their figures to the descriptions.
- name: requests
  rules:
  - alert: WorkloadRequestsFailing
    expr: max by (namespace, workload_kind, workload) (rollcall_workload_requests_failing) == 1
    keep_firing_for: 3m
    labels: {severity: critical}
    annotations:
      summary: Many requests to a workload have failed for 3 minutes.
      description: Requests to {{ $labels.workload_kind }} {{ $labels.namespace }}/{{ $labels.workload }} are failing.
      action: Read its logs, and check what it depends on. If a rollout preceded the errors, undo it. If they are usual, raise its threshold with the annotation requests.rollcall/error-threshold.
      link: &workload /workload/{{ $labels.namespace }}/{{ $labels.workload_kind }}/{{ $labels.workload }}

  - alert: WorkloadRolloutRegressed
    expr: max by (namespace, workload_kind, workload) (rollcall_workload_rollout_regressed) == 1
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: A rollout has raised errors or latency.
      description: "{{ $labels.workload_kind }} {{ $labels.namespace }}/{{ $labels.workload }} has been worse since its last rollout."
      action: Compare its revisions with kubectl rollcall workload, and go back with kubectl rollout undo.
      link: *workload
