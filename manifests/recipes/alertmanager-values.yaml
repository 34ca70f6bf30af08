# Values for Alertmanager's chart, not for Rollcall's. See docs/alertmanager.md.

# Rollcall posts to alertmanager-headless, and alertmanager-policy.yaml selects this name.
fullnameOverride: alertmanager

# The replicas share their silences, and send each message once.
replicaCount: 2
podAntiAffinity: soft
podDisruptionBudget:
  maxUnavailable: 1
# Each replica claims a volume of the default StorageClass.
persistence:
  size: 1Gi

automountServiceAccountToken: false
resources:
  requests: {cpu: 10m, memory: 64Mi}
podSecurityContext:
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# An existing alertmanager.yaml and its templates, at the path that the Prometheus operator uses for the templates.
extraSecretMounts:
- {name: existing, secretName: alertmanager-config, optional: true, mountPath: /etc/alertmanager/config, readOnly: true}

# This applies unless extraArgs sets config.file.
config:
  route:
    receiver: people
    # A group is one incident in PagerDuty, and an open incident does not page again.
    group_by: [cluster, alertname, namespace, workload_kind, workload, deployment, statefulset, daemonset, cronjob]
    group_wait: 30s
    repeat_interval: 4h
    routes:
    - matchers: ['alertname="Watchdog"']
      receiver: heartbeat
      group_interval: 1m
      repeat_interval: 1m
    # Such as the stack's InfoInhibitor.
    - matchers: ['severity="none"']
      receiver: nowhere
  inhibit_rules:
  - source_matchers: ['severity="critical"']
    target_matchers: ['severity=~"warning|info"']
    equal: [cluster, alertname, namespace, workload, pod, persistentvolumeclaim, node, instance]
  - source_matchers: ['severity="warning"']
    target_matchers: ['severity="info"']
    equal: [cluster, alertname, namespace, workload, pod, persistentvolumeclaim, node, instance]
  receivers:
  # NO NOTIFICATION IS SENT until you add slack_configs, email_configs or the like here.
  - name: people
  # Add webhook_configs with the URL of a service that calls you when its requests stop.
  - name: heartbeat
  - name: nowhere
