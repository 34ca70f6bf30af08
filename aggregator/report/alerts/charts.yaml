# The chart that explains each built-in alert. $object stands for the matchers of the alert's object, or of the
# namespace that its link opens. It must be the last matcher of a selector, because it may be empty.
# A workload is selected as in kube-state-metrics, unless workloadLabels names the labels for its kind and its name.
ContainerCrashLooping:
  title: Restarts of each container
  query: max by (container) (kube_pod_container_status_restarts_total{$object} or kube_pod_init_container_status_restarts_total{$object})
ContainerOOMKilled:
  title: Memory of each container, and its limit
  unit: bytes
  query: |
    max by (container) (container_memory_working_set_bytes{container!="", $object})
    or max by (container, series) (label_replace(
      kube_pod_container_resource_limits{resource="memory", $object} or kube_pod_init_container_resource_limits{resource="memory", $object},
      "series", "limit", "", ""
    ))
ContainerCannotStart: &waiting
  title: Why each container waits
  query: max by (container, reason) (kube_pod_container_status_waiting_reason{$object} or kube_pod_init_container_status_waiting_reason{$object})
PodStuckStarting: *waiting
PodsUnschedulable:
  title: How long each pod has waited for a node
  unit: seconds
  threshold: 600
  query: time() - max by (pod) (kube_pod_status_unscheduled_time{$object})

WorkloadDown:
  title: Pods of the workload
  query: |
    max by (pods) (
      label_replace(kube_deployment_spec_replicas{$object}, "pods", "desired", "", "")
      or label_replace(kube_deployment_status_replicas_ready{$object}, "pods", "ready", "", "")
      or label_replace(kube_statefulset_replicas{$object}, "pods", "desired", "", "")
      or label_replace(kube_statefulset_status_replicas_ready{$object}, "pods", "ready", "", "")
      or label_replace(kube_daemonset_status_desired_number_scheduled{$object}, "pods", "desired", "", "")
      or label_replace(kube_daemonset_status_number_ready{$object}, "pods", "ready", "", "")
      or label_replace(0 * (rollcall_workload_down{$object} == 1), "pods", "ready", "", "")
    )
DeploymentRolloutStuck: &deployment
  title: Pods of the Deployment
  query: |
    max by (pods) (
      label_replace(kube_deployment_spec_replicas{$object}, "pods", "desired", "", "")
      or label_replace(kube_deployment_status_replicas_available{$object}, "pods", "available", "", "")
      or label_replace(kube_deployment_status_replicas_updated{$object}, "pods", "updated", "", "")
    )
DeploymentReplicasMissing: *deployment
StatefulSetRolloutStuck: &statefulset
  title: Pods of the StatefulSet
  query: |
    max by (pods) (
      label_replace(kube_statefulset_replicas{$object}, "pods", "desired", "", "")
      or label_replace(kube_statefulset_status_replicas_ready{$object}, "pods", "ready", "", "")
      or label_replace(kube_statefulset_status_replicas_updated{$object}, "pods", "updated", "", "")
    )
StatefulSetReplicasMissing: *statefulset
DaemonSetRolloutStuck: &daemonset
  title: Pods of the DaemonSet
  query: |
    max by (pods) (
      label_replace(kube_daemonset_status_desired_number_scheduled{$object}, "pods", "desired", "", "")
      or label_replace(kube_daemonset_status_number_available{$object}, "pods", "available", "", "")
      or label_replace(kube_daemonset_status_updated_number_scheduled{$object}, "pods", "updated", "", "")
    )
DaemonSetPodsMissing: *daemonset
JobFailed:
  title: Pods of the Job
  query: |
    max by (pods) (
      label_replace(kube_job_status_failed{$object}, "pods", "failed", "", "")
      or label_replace(kube_job_status_active{$object}, "pods", "active", "", "")
      or label_replace(kube_job_status_succeeded{$object}, "pods", "succeeded", "", "")
    )
CronJobFailing:
  title: Time since the last run, and since the last success or the creation
  unit: seconds
  query: |
    time() - max by (since) (
      label_replace(kube_cronjob_status_last_schedule_time{$object}, "since", "last run", "", "")
      or label_replace(kube_cronjob_status_last_successful_time{$object} or kube_cronjob_created{$object}, "since", "last success", "", "")
    )
AutoscalerFailing:
  title: Conditions of each autoscaler, which are 1 while they are true
  workloadLabels: &scaleTarget [scaletargetref_kind, scaletargetref_name]
  query: |
    max by (horizontalpodautoscaler, condition) (
      kube_horizontalpodautoscaler_info{$object} * on (namespace, horizontalpodautoscaler) group_right ()
      kube_horizontalpodautoscaler_status_condition{condition=~"AbleToScale|ScalingActive", status="true"}
    )
AutoscalerAtMaximum:
  title: Desired pods of each autoscaler, as a share of its maximum
  unit: share
  threshold: 1
  workloadLabels: *scaleTarget
  query: |
    max by (horizontalpodautoscaler) (
      kube_horizontalpodautoscaler_info{$object}
      * on (namespace, horizontalpodautoscaler) kube_horizontalpodautoscaler_status_desired_replicas
      / on (namespace, horizontalpodautoscaler) kube_horizontalpodautoscaler_spec_max_replicas
    )
QuotaAlmostUsed:
  title: Used share of each quota
  unit: share
  threshold: 0.95
  query: |
    max by (resourcequota, resource) (kube_resourcequota{type="used", resource=~".*(cpu|memory|storage|pods)", $object})
    / (max by (resourcequota, resource) (kube_resourcequota{type="hard", $object}) > 0)

NodeNotReady:
  title: Status of the node's condition Ready
  query: max by (status) (kube_node_status_condition{condition="Ready", $object})
NodeUnderPressure:
  title: Conditions of pressure
  query: max by (condition) (kube_node_status_condition{condition=~".*Pressure", status="true", $object})

ContainerCPUThrottled:
  title: Share of each container's CPU periods at the limit
  unit: share
  threshold: 0.5
  query: |
    sum by (container) (rate(container_cpu_cfs_throttled_periods_total{container!="", $object}[5m]))
    / sum by (container) (rate(container_cpu_cfs_periods_total{container!="", $object}[5m]))
ContainerNearMemoryLimit:
  title: Memory of each container, as a share of its limit
  unit: share
  threshold: 0.95
  query: |
    max by (container) (container_memory_working_set_bytes{container!="", $object})
    / max by (container) (kube_pod_container_resource_limits{resource="memory", $object})
NodeMemorySaturated:
  title: Used share of the node's memory
  unit: share
  threshold: 0.95
  query: 1 - max by (node) (node_memory_MemAvailable_bytes{$object}) / max by (node) (node_memory_MemTotal_bytes{$object})
NodeCPUSaturated:
  title: Used share of the node's cores
  unit: share
  threshold: 0.95
  query: sum by (node) (rate(node_cpu_usage_seconds_total{$object}[5m])) / max by (node) (machine_cpu_cores{$object})
KubeletCertificateExpiring:
  title: Time until the kubelet's certificates expire
  unit: seconds
  threshold: 172800
  query: |
    min by (certificate) (
      label_replace(kubelet_certificate_manager_client_ttl_seconds{$object}, "certificate", "client", "", "")
      or label_replace(kubelet_certificate_manager_server_ttl_seconds{$object}, "certificate", "server", "", "")
    )

VolumeAlmostFull:
  title: &volumeTitle Used share of each volume
  unit: share
  threshold: 0.95
  query: &volume |
    1 - max by (persistentvolumeclaim) (kubelet_volume_stats_available_bytes{$object})
    / max by (persistentvolumeclaim) (kubelet_volume_stats_capacity_bytes{$object})
VolumeFillingUp: {title: *volumeTitle, unit: share, query: *volume}
VolumeAlmostOutOfInodes:
  title: &inodesTitle Used share of each volume's inodes
  unit: share
  threshold: 0.95
  query: &inodes |
    1 - max by (persistentvolumeclaim) (kubelet_volume_stats_inodes_free{$object})
    / max by (persistentvolumeclaim) (kubelet_volume_stats_inodes{$object})
VolumeRunningOutOfInodes: {title: *inodesTitle, unit: share, query: *inodes}
NodeDiskAlmostFull:
  title: &diskTitle Used share of each file system
  unit: share
  threshold: 0.9
  query: &disk |
    1 - max by (mountpoint) (node_filesystem_avail_bytes{fstype!~"tmpfs|ramfs|overlay|squashfs|erofs|iso9660|udf", $object})
    / max by (mountpoint) (node_filesystem_size_bytes{$object})
NodeDiskFillingUp: {title: *diskTitle, unit: share, query: *disk}
NodeDiskAlmostOutOfInodes:
  title: &filesTitle Used share of each file system's inodes
  unit: share
  threshold: 0.95
  query: &files |
    1 - max by (mountpoint) (node_filesystem_files_free{fstype!~"tmpfs|ramfs|overlay|squashfs|erofs|iso9660|udf", $object})
    / max by (mountpoint) (node_filesystem_files{$object})
NodeDiskRunningOutOfInodes: {title: *filesTitle, unit: share, query: *files}

RollcallNodesMissing:
  title: Nodes without samples
  query: count by (node) (up{job="kubelet", metrics_path="/metrics"} == 0)
APIServerDown:
  title: Time in which the API server was down
  query: max(rollcall_apiserver_down)
RollcallAggregatorCutOff:
  title: Aggregators that cannot reach the API server
  query: max by (aggregator) (rollcall_aggregator_cut_off)
RollcallWatchFailing:
  title: Resources that cannot be watched
  query: max by (resource) (rollcall_watch_failing)
RollcallHistoryLost:
  title: Lost time in the last hour of each node
  unit: seconds
  threshold: 300
  query: max by (node) (rollcall_history_lost_seconds)
RollcallRetentionAtRisk:
  title: Share of each limit that the retention needs
  unit: share
  query: max by (limit) (rollcall_retention_need_ratio)
RollcallTrustExpiring:
  title: Time until old copies of the CA fail
  unit: seconds
  query: min by (certificate) (rollcall_certificate_deadline_timestamp_seconds{certificate!="user"}) - time()
RollcallCertificateExpiring:
  title: Time until the certificate expires
  unit: seconds
  query: min(rollcall_certificate_deadline_timestamp_seconds{certificate="user"}) - time()
RollcallCertificateUnusable:
  title: Time in which the certificate was unusable
  query: max(rollcall_certificate_unusable)
RollcallSinkFailing:
  title: Failing sinks
  query: max by (sink) (rollcall_sink_failing)
RollcallExportBehind:
  title: Delay of the export
  query: max(rollcall_export_delay_seconds)
  unit: seconds
  threshold: 600
RollcallRulesFailing:
  title: Failing rules
  query: max(rollcall_rules_failing)
RollcallRulesNotLoaded:
  title: Sources of rules that fail to load
  query: max(rollcall_rule_sources_failing)
RollcallRulesNotEvaluated:
  title: Rules that are not evaluated
  query: max by (namespace, kind, name) (rollcall_rules_not_evaluated)
RollcallNotificationsFailing:
  title: Failing receivers
  query: max by (receiver) (rollcall_notifications_failing)
RollcallSilencesFailing:
  title: Alertmanagers whose silences fail
  query: max by (receiver) (rollcall_notifications_failing{receiver=~".+-silences"})
Watchdog:
  title: Time in which the alert fired
  query: max(ALERTS{alertname="Watchdog"})
ScrapeTargetDown:
  title: Targets that are down, by job
  query: count by (namespace, job) (up{job!~"kubelet|kube-state-metrics", $object} == 0)
RollcallMonitorRefused:
  title: Refused monitors
  query: max by (namespace, kind, name) (rollcall_monitor_refused)
WorkloadRequestsFailing:
  title: Time in which many requests failed
  workloadLabels: [workload_kind, workload]
  query: max by (workload) (rollcall_workload_requests_failing{$object})
WorkloadRolloutRegressed:
  title: Time in which the rollout was a problem
  workloadLabels: [workload_kind, workload]
  query: max by (workload) (rollcall_workload_rollout_regressed{$object})
PodsRefused:
  title: Time in which the pods were refused
  workloadLabels: [workload_kind, workload]
  query: max by (workload) (rollcall_check_failing{check="pods_refused", $object})
CronJobOverdue:
  title: Time in which the CronJob was overdue
  workloadLabels: [workload_kind, workload]
  query: max by (workload) (rollcall_check_failing{check="cronjob_overdue", $object})
NodeFlapping:
  title: Readiness of the node
  query: max by (node) (kube_node_status_condition{condition="Ready", status="true", $object})
APIServerFlapping:
  title: Time in which the API server was down
  query: max(rollcall_apiserver_down)
APIServerRefusesWrites:
  title: Time in which writes were refused
  query: max(rollcall_check_failing{check="writes_refused"})
ControllersStalled:
  title: Time in which the controllers did not act
  query: max(rollcall_check_failing{check="controllers_stalled"})
SchedulerStalled:
  title: Time in which the scheduler did not act
  query: max(rollcall_check_failing{check="scheduler_stalled"})
