# The built-in alerts that exist only while targets are scraped. The notes of builtin.yaml apply.
groups:
- name: targets
  rules:
  # A tenant chooses its jobs, so topk keeps it from exceeding the rule's limit of alerts.
  - alert: ScrapeTargetDown
    expr: topk by (namespace) (10, count by (namespace, job) (up{job!~"kubelet|node-exporter|kube-state-metrics"} == 0))
    for: 15m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: A target has been down for 15 minutes.
      description: Rollcall cannot scrape {{ $value }} target{{ if gt $value 1.0 }}s{{ end }} of the job {{ $labels.job }}{{ with $labels.namespace }} in {{ . }}{{ end }}. Alerts that need the missing metrics will not fire.
      action: Read the errors with kubectl rollcall targets.
      link: /targets
