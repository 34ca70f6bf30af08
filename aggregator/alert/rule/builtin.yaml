# The built-in alerts. A link is a path of the page, to which builtin.go adds the address, the time and the alert.
# Each alert has a chart in aggregator/report/alerts/charts.yaml.
#
# - Compare with a number directly on a selector, a function or an aggregation, so that only the offenders are returned.
#   Put the rare condition on the left of "and" and "unless": the right side is then read only for its results.
#   In a rule that reads samples, that works only if the right side has no comparison of its own.
# - Begin a rule about pods with a selector that skips the healthy ones; see pkg/state/kubemetrics/healthy.go.
# - Read kube_* series of pods only for the last 80 s, which are in memory and need no request to a node. These alerts have
#   no label node, because that join would read a series for each pod.
# - Keep the label node on alerts from samples, so that they keep their state while that node is missing.
# - Aggregate away the labels that can change while an alert fires, such as uid and reason.
# - End a rule about samples with its exceptions about objects, each after "unless". They are left out if their kind is not watched.
# - A rule without "for" also starts alerts while data has holes, so missing data must not make it match.
# - Round a share in a description with printf. humanizePercentage alone prints four digits.
# - Do not read ALERTS. It also has the alerts of tenants, and a false alert would keep itself firing.
#
# No alert about a workload waits for another. Some stay pending while their objects show that the fault is expected; see ../patience.go.
# The package problems adds facts to some descriptions. e2e/simulated/testdata/troubles.yaml compares its checks with these rules.
groups:
- name: pods
  rules:
  # One restart matches for 90 s, which is less than "for". The kubelet ends its back-off after a run of 10 minutes.
  # A container that has succeeded is in a loop only if it is restarted nevertheless.
  # A reboot leaves containers terminated for minutes: with the reason Unknown, or after a run that began too long ago for a loop.
  - alert: ContainerCrashLooping
    expr: |
      max by (namespace, pod, container) (
        kube_pod_container_status_restarts_total >= 3
        or kube_pod_init_container_status_restarts_total >= 3
      )
      and on (namespace, pod, container) (
        kube_pod_container_status_waiting_reason{reason=~"CrashLoopBackOff|RunContainerError"}
        or kube_pod_container_status_terminated_reason{reason!~"Completed|ContainerStatusUnknown|Unknown"}
        or (
          kube_pod_container_status_restarts_total >= 3
          and on (namespace, pod, container) kube_pod_container_status_terminated_reason{reason="Completed"}
          unless on (namespace, pod) kube_pod_restart_policy{type!="Always"}
        )
        or kube_pod_container_status_last_terminated_timestamp > time() - 90
        or kube_pod_init_container_status_waiting_reason{reason=~"CrashLoopBackOff|RunContainerError"}
        or kube_pod_init_container_status_terminated_reason{reason!~"Completed|ContainerStatusUnknown|Unknown"}
        or (
          kube_pod_init_container_status_restarts_total >= 3
          and on (namespace, pod, container) kube_pod_init_container_status_terminated_reason{reason="Completed"}
          and on (namespace, pod, container) kube_pod_init_container_info{restart_policy="Always"}
        )
        or kube_pod_init_container_status_last_terminated_timestamp > time() - 90
      )
      unless on (namespace, pod, container) kube_pod_container_state_started < time() - 900
      unless on (namespace, pod, container) kube_pod_init_container_state_started < time() - 900
      unless on (namespace, pod) (kube_pod_status_phase{phase=~"Succeeded|Failed"} == 1 or kube_pod_deletion_timestamp)
    for: 2m
    keep_firing_for: 10m
    labels: {severity: critical}
    annotations:
      summary: A container keeps exiting.
      description: Container {{ $labels.container }} of pod {{ $labels.namespace }}/{{ $labels.pod }} has been restarted {{ $value }} times.
      action: Read the log of its last run with kubectl logs --previous. If a rollout preceded the restarts, undo it.
      link: &pod /pod/{{ $labels.namespace }}/{{ $labels.pod }}

  # 10 minutes and keep_firing_for cover the longest back-off and the longest run of a crash loop. The last operand finds a kill
  # that has no time or that the pod no longer shows: one that has appeared since the previous evaluation. The pod must have
  # been known before, or be new, because all old kills appear when Rollcall is installed.
  # A pod's completion time is that of the kill only if no other container has ended.
  - alert: ContainerOOMKilled
    expr: |
      group by (namespace, pod, container) (
        (
          kube_pod_container_status_last_terminated_reason{reason="OOMKilled"} == 1
          and on (namespace, pod, container) kube_pod_container_status_last_terminated_timestamp > time() - 600
        ) or (
          kube_pod_init_container_status_last_terminated_reason{reason="OOMKilled"} == 1
          and on (namespace, pod, container) kube_pod_init_container_status_last_terminated_timestamp > time() - 600
        ) or (
          (kube_pod_container_status_terminated_reason{reason="OOMKilled"} == 1)
          * on (namespace, pod) group_left () count by (namespace, pod) (kube_pod_container_status_terminated_reason) == 1
          and on (namespace, pod) kube_pod_completion_time > time() - 600
        ) or (
          kube_pod_init_container_status_terminated_reason{reason="OOMKilled"} == 1
          and on (namespace, pod, container) kube_pod_init_container_state_started > time() - 600
        ) or (
          (
            last_over_time({__name__=~"kube_pod_(container|init_container)_status_(terminated|last_terminated)_reason", reason="OOMKilled"}[80s])
            unless on (__name__, uid, container)
            {__name__=~"kube_pod_(container|init_container)_status_(terminated|last_terminated)_reason", reason="OOMKilled"} offset 80s
          ) == 1
          and on (namespace, pod) (kube_pod_created offset 80s or last_over_time(kube_pod_created[80s]) > time() - 600)
        )
      )
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: A container was killed for lack of memory in the last 15 minutes.
      description: Container {{ $labels.container }} of pod {{ $labels.namespace }}/{{ $labels.pod }} was killed for lack of memory.
      action: Look at its memory before the kill. Steady growth suggests a leak. Otherwise, raise its memory limit.
      link: *pod

  - alert: ContainerCannotStart
    expr: |
      group by (namespace, pod, container) (
        kube_pod_container_status_waiting_reason{reason=~".*Image.*|CreateContainer.*|RegistryUnavailable|SignatureValidationFailed"} == 1
        or kube_pod_init_container_status_waiting_reason{reason=~".*Image.*|CreateContainer.*|RegistryUnavailable|SignatureValidationFailed"} == 1
      )
      unless on (namespace, pod) (kube_pod_status_phase{phase=~"Succeeded|Failed"} == 1 or kube_pod_deletion_timestamp)
    for: 5m
    keep_firing_for: 2m
    labels: {severity: critical}
    annotations:
      summary: The kubelet cannot pull an image or create a container.
      description: Container {{ $labels.container }} of pod {{ $labels.namespace }}/{{ $labels.pod }} cannot start.
      action: Read the pod's events. Check the name of the image, the pull secret, and the ConfigMaps and Secrets that the container uses.
      link: *pod

  # Other alerts report an init container that fails.
  - alert: PodStuckStarting
    expr: |
      group by (namespace, pod) (kube_pod_container_status_waiting_reason{reason=~"ContainerCreating|PodInitializing"} == 1)
      unless on (namespace, pod) (
        kube_pod_init_container_status_waiting_reason{reason!="PodInitializing"}
        or kube_pod_init_container_status_restarts_total >= 3
        or kube_pod_status_phase{phase=~"Succeeded|Failed"} == 1
        or kube_pod_deletion_timestamp
      )
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: A pod has a node, but does not start.
      description: The containers of pod {{ $labels.namespace }}/{{ $labels.pod }} have not started for 30 minutes.
      action: Read the pod's events for a volume that cannot be mounted or a network that cannot be set up, and the logs of its init containers.
      link: *pod

  # One alert per namespace, because a full cluster or a lost node affects many pods.
  # The result names a pod for the message. The empty label removes it from the alert.
  - alert: PodsUnschedulable
    expr: |
      count by (namespace) (
        kube_pod_status_unscheduled_time < time() - 600
        unless on (namespace, pod) (
          kube_pod_status_reason{reason="SchedulingGated"}
          or kube_pod_status_phase{phase=~"Succeeded|Failed"} == 1
          or kube_pod_deletion_timestamp
        )
      )
      * on (namespace) group_left (pod) group by (namespace, pod) (bottomk by (namespace) (
        1,
        kube_pod_status_unscheduled_time < time() - 600
        unless on (namespace, pod) (
          kube_pod_status_reason{reason="SchedulingGated"}
          or kube_pod_status_phase{phase=~"Succeeded|Failed"} == 1
          or kube_pod_deletion_timestamp
        )
      ))
    for: 2m
    keep_firing_for: 5m
    labels: {severity: warning, pod: ""}
    annotations:
      summary: Pods have waited more than 10 minutes for a node.
      description: The scheduler finds no node for {{ $value }} of the pods in namespace {{ $labels.namespace }}. Pod {{ $labels.pod }} has waited longest.
      action: Read the scheduler's message in their events. Add nodes, or correct the pods' requests, affinities, tolerations or volume claims.
      link: &namespace /ns/{{ $labels.namespace }}

- name: workloads
  rules:
  # The alert stays pending until the package health finds the outage overdue, so starts and rollouts need no exception here.
  # The window bridges the moments in which a failing pod is ready. The package running supplies rollcall_workload_down.
  - alert: WorkloadDown
    expr: |
      group by (namespace, workload_kind, workload) (
        label_replace(label_replace(
          min_over_time(kube_deployment_status_replicas_ready[80s]) == 0
          and on (namespace, deployment) kube_deployment_spec_replicas > 0
          unless on (namespace, deployment) kube_deployment_deletion_timestamp,
          "workload", "$1", "deployment", "(.+)"), "workload_kind", "Deployment", "", "")
        or label_replace(label_replace(
          min_over_time(kube_statefulset_status_replicas_ready[80s]) == 0
          and on (namespace, statefulset) kube_statefulset_replicas > 0
          unless on (namespace, statefulset) kube_statefulset_deletion_timestamp,
          "workload", "$1", "statefulset", "(.+)"), "workload_kind", "StatefulSet", "", "")
        or label_replace(label_replace(
          min_over_time(kube_daemonset_status_number_ready[80s]) == 0
          and on (namespace, daemonset) kube_daemonset_status_desired_number_scheduled > 0
          unless on (namespace, daemonset) kube_daemonset_deletion_timestamp,
          "workload", "$1", "daemonset", "(.+)"), "workload_kind", "DaemonSet", "", "")
        or rollcall_workload_down == 1
      )
      unless rollcall_workload_down == 0
    for: 2m
    keep_firing_for: 1m
    labels: {severity: critical}
    annotations:
      summary: No pod of a workload is ready, although some should be.
      description: No pod of {{ $labels.workload_kind }} {{ $labels.namespace }}/{{ $labels.workload }} is ready.
      action: Read the workload's events for failed probes or pods that cannot be created, and check its nodes. If a rollout preceded this, undo it.
      link: &workload /workload/{{ $labels.namespace }}/{{ $labels.workload_kind }}/{{ $labels.workload }}

  # The package running finds the series of rollcall_check_failing once their faults have lasted, and adds their causes to the descriptions.
  - alert: PodsRefused
    expr: max by (namespace, workload_kind, workload) (rollcall_check_failing{check="pods_refused"})
    keep_firing_for: 2m
    labels: {severity: warning}
    annotations:
      summary: The API server has refused the new pods of a workload for 4 minutes.
      description: "{{ $labels.workload_kind }} {{ $labels.namespace }}/{{ $labels.workload }} cannot create its pods."
      action: Read the workload's events. Correct its template, or the quota or policy that refuses the pods.
      link: *workload

  - alert: DeploymentRolloutStuck
    expr: |
      max by (namespace, deployment) (
        kube_deployment_status_condition{condition="Progressing", status="false", reason="ProgressDeadlineExceeded"} == 1
      )
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: The rollout of a Deployment has passed its progress deadline.
      description: The rollout of Deployment {{ $labels.namespace }}/{{ $labels.deployment }} makes no progress.
      action: Find out why the new pods are not ready, or go back with kubectl rollout undo.
      link: &deployment /workload/{{ $labels.namespace }}/Deployment/{{ $labels.deployment }}

  - alert: DeploymentReplicasMissing
    expr: |
      max by (namespace, deployment) (kube_deployment_status_replicas_available)
      / max by (namespace, deployment) (kube_deployment_spec_replicas) < 0.9
      unless on (namespace, deployment)
      kube_deployment_status_condition{condition="Progressing", reason=~"NewReplicaSetCreated|FoundNewReplicaSet|ReplicaSetUpdated|ProgressDeadlineExceeded"} == 1
    for: 15m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: A Deployment lacks more than a tenth of its pods, outside a rollout.
      description: Deployment {{ $labels.namespace }}/{{ $labels.deployment }} has {{ if $value }}only {{ printf "%.2g" $value | humanizePercentage }} of its pods available{{ else }}no available pod{{ end }}.
      action: Check the readiness of its pods. If pods do not exist, read the events of its ReplicaSet.
      link: *deployment

  # A rollout that a partition or OnDelete holds back has all its pods ready. With OnDelete, the revisions also differ after a rollout.
  # No metric has the strategy, so a rollout counts only while a pod of an earlier revision exists.
  - alert: StatefulSetRolloutStuck
    expr: |
      max by (namespace, statefulset) (kube_statefulset_replicas)
      - max by (namespace, statefulset) (kube_statefulset_status_replicas_ready) > 0
      and max by (namespace, statefulset) (changes(kube_statefulset_status_replicas_updated[5m])) == 0
      and on (namespace, statefulset) (kube_statefulset_status_update_revision unless kube_statefulset_status_current_revision)
      and on (namespace, statefulset) kube_statefulset_status_replicas_updated < kube_statefulset_status_replicas
    for: 10m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: A StatefulSet lacks ready pods, and its outdated pods are not being replaced.
      description: The rollout of StatefulSet {{ $labels.namespace }}/{{ $labels.statefulset }} makes no progress, and it lacks {{ $value }} of its pods.
      action: Find out why the newest pod is not ready. After you correct the template, delete that pod so that it is replaced.
      link: &statefulset /workload/{{ $labels.namespace }}/StatefulSet/{{ $labels.statefulset }}

  - alert: StatefulSetReplicasMissing
    expr: |
      max by (namespace, statefulset) (kube_statefulset_replicas)
      - max by (namespace, statefulset) (kube_statefulset_status_replicas_ready) > 0
      and max by (namespace, statefulset) (changes(kube_statefulset_status_replicas_updated[5m])) == 0
      and on (namespace, statefulset) (
        (kube_statefulset_status_update_revision and kube_statefulset_status_current_revision)
        or kube_statefulset_status_replicas_updated >= kube_statefulset_status_replicas
      )
    for: 15m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: A StatefulSet lacks ready pods.
      description: StatefulSet {{ $labels.namespace }}/{{ $labels.statefulset }} lacks {{ $value }} of its pods.
      action: Check its pods, their volumes and the last change of its template. A pod on a dead node is replaced only after you delete that Node.
      link: *statefulset

  # Both rules need a pod of the DaemonSet that is missing, has no node, or is not ready on a node that is ready and not new.
  - alert: DaemonSetRolloutStuck
    expr: |
      max by (namespace, daemonset) (kube_daemonset_status_number_unavailable) > 0
      and on (namespace, daemonset) kube_daemonset_status_updated_number_scheduled < kube_daemonset_status_desired_number_scheduled
      and max by (namespace, daemonset) (changes(kube_daemonset_status_updated_number_scheduled[5m])) == 0
      and on (namespace, daemonset) (
        kube_daemonset_status_current_number_scheduled < kube_daemonset_status_desired_number_scheduled
        or label_replace(
          (kube_pod_status_ready{condition="true"} == 0 or on (namespace, pod) kube_pod_status_unschedulable == 1)
          * on (namespace, pod) group_right () kube_pod_info{created_by_kind="DaemonSet"}
          unless on (node) (kube_node_status_condition{condition="Ready", status="true"} == 0 or on (node) kube_node_created > time() - 600),
          "daemonset", "$1", "created_by_name", "(.+)"
        )
      )
    for: 10m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: The rollout of a DaemonSet waits for pods that are not available.
      description: The rollout of DaemonSet {{ $labels.namespace }}/{{ $labels.daemonset }} makes no progress, and it lacks {{ $value }} of its pods.
      action: Find out why the new pods are not ready, or go back with kubectl rollout undo.
      link: &daemonset /workload/{{ $labels.namespace }}/DaemonSet/{{ $labels.daemonset }}

  - alert: DaemonSetPodsMissing
    expr: |
      max by (namespace, daemonset) (kube_daemonset_status_number_unavailable) > 0
      and on (namespace, daemonset) kube_daemonset_status_updated_number_scheduled >= kube_daemonset_status_desired_number_scheduled
      and on (namespace, daemonset) label_replace(
        (kube_pod_status_ready{condition="true"} == 0 or on (namespace, pod) kube_pod_status_unschedulable == 1)
        * on (namespace, pod) group_right () kube_pod_info{created_by_kind="DaemonSet"}
        unless on (node) (kube_node_status_condition{condition="Ready", status="true"} == 0 or on (node) kube_node_created > time() - 600),
        "daemonset", "$1", "created_by_name", "(.+)"
      )
    for: 15m
    keep_firing_for: 10m
    labels: {severity: warning}
    annotations:
      summary: A DaemonSet lacks pods on nodes that are ready.
      description: DaemonSet {{ $labels.namespace }}/{{ $labels.daemonset }} lacks {{ $value }} of its pods.
      action: Check the pods that are not ready, and whether their nodes have room for them.
      link: *daemonset

  # The window finds a Job that was deleted right after its failure.
  - alert: JobFailed
    expr: |
      max by (namespace, job_name) (max_over_time(kube_job_failed{condition="true"}[80s]) == 1)
      unless on (namespace, job_name) last_over_time(kube_job_owner{owner_kind="CronJob"}[80s])
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: A Job that belongs to no CronJob has failed.
      description: Job {{ $labels.namespace }}/{{ $labels.job_name }} has failed, and is not retried.
      action: Read the logs of its pods. The alert ends when you delete the Job.
      link: /workload/{{ $labels.namespace }}/Job/{{ $labels.job_name }}

  # The rule compares when the last failed and the last successful Job were created, because runs may overlap and a failure has
  # no time. The controller misses the success of a Job that is deleted at once, so its status is only the fallback.
  # Scheduled Jobs are matched by name, because a long range of kube_job_owner needs requests to the nodes. Manual ones have any name.
  # The cost grows with all Jobs in the range: a day of CronJobs that run each minute would take most of the memory for queries.
  # "> 0" always holds. With it, the successful Jobs are read only in the namespaces that have a failed one.
  - alert: CronJobFailing
    expr: |
      max by (namespace, cronjob) (
        label_replace(
          (max_over_time(kube_job_failed{condition="true"}[3h]) == 1 unless on (namespace, job_name) kube_job_status_completion_time)
          * on (namespace, job_name) max by (namespace, job_name) (last_over_time(kube_job_created[3h])),
          "cronjob", "$1", "job_name", "(.+)-[0-9]+"
        )
        or (max_over_time(kube_job_failed{condition="true"}[80s]) == 1)
        * on (namespace, job_name) last_over_time(kube_job_created[80s])
        * on (namespace, job_name) group_right ()
        label_replace(last_over_time(kube_job_owner{owner_kind="CronJob"}[80s]), "cronjob", "$1", "owner_name", "(.+)")
      ) > 0
      >= max by (namespace, cronjob) (
        max by (namespace, cronjob) (
          0 * (
            label_replace(
              max by (namespace, job_name) (last_over_time(kube_job_status_completion_time[3h])), "cronjob", "$1", "job_name", "(.+)-[0-9]+"
            )
            >= on (namespace, cronjob) group_left () (kube_cronjob_status_last_successful_time or kube_cronjob_created)
          )
          + on (namespace, job_name) group_left () max by (namespace, job_name) (last_over_time(kube_job_created[3h]))
        )
        or on (namespace, cronjob) (kube_cronjob_status_last_successful_time or kube_cronjob_created)
        or label_replace(kube_job_created and kube_job_status_completion_time, "cronjob", "$1", "job_name", "(.+)-[0-9]+")
        and on (namespace, cronjob) kube_cronjob_created
      )
      unless on (namespace, cronjob) kube_cronjob_spec_suspend == 1
    keep_firing_for: 2m
    labels: {severity: warning}
    annotations:
      summary: A Job of a CronJob has failed, and no later one has succeeded.
      description: CronJob {{ $labels.namespace }}/{{ $labels.cronjob }} has not succeeded since its run of {{ humanizeTimestamp $value }} failed.
      action: Read the logs of the failed Job's pods. The alert ends when a run succeeds, when you suspend the CronJob, or 3 hours after the Job is deleted.
      link: /workload/{{ $labels.namespace }}/CronJob/{{ $labels.cronjob }}

  - alert: CronJobOverdue
    expr: max by (namespace, workload_kind, workload) (rollcall_check_failing{check="cronjob_overdue"})
    keep_firing_for: 2m
    labels: {severity: warning}
    annotations:
      summary: The Job of a CronJob hangs, has no pod, or was not created.
      description: CronJob {{ $labels.namespace }}/{{ $labels.workload }} is overdue.
      action: Read the events of the CronJob and of its Job, and delete a Job that hangs. If a run may take this long, set its activeDeadlineSeconds.
      link: *workload

  # The window bridges the moments in which a failing autoscaler works, and adds a minute to "for".
  # ScalingActive is also false while the workload is scaled to zero.
  - alert: AutoscalerFailing
    expr: |
      group by (namespace, horizontalpodautoscaler) (
        sum by (namespace, horizontalpodautoscaler) (
          avg_over_time(kube_horizontalpodautoscaler_status_condition{condition=~"AbleToScale|ScalingActive", status="false"}[2m])
        ) > 0.5
        and on (namespace, horizontalpodautoscaler) (
          kube_horizontalpodautoscaler_status_current_replicas > 0
          or kube_horizontalpodautoscaler_spec_min_replicas == 0
          or kube_horizontalpodautoscaler_status_condition{condition="AbleToScale", status="false"} == 1
        )
      )
      * on (namespace, horizontalpodautoscaler) group_left (workload_kind, workload)
      label_replace(
        label_replace(kube_horizontalpodautoscaler_info, "workload", "$1", "scaletargetref_name", "(.+)"),
        "workload_kind", "$1", "scaletargetref_kind", "(.+)"
      )
    for: 4m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: An autoscaler cannot get its metric, or cannot scale.
      description: HorizontalPodAutoscaler {{ $labels.horizontalpodautoscaler }} of {{ $labels.workload_kind }} {{ $labels.namespace }}/{{ $labels.workload }} fails.
      action: Read the controller's message in the workload's events. Check the name of the metric, the API that serves it, and the requests of the pods.
      link: *workload

  # The result names the workload for the message. The empty labels remove it from the alert.
  - alert: AutoscalerAtMaximum
    expr: |
      max by (namespace, horizontalpodautoscaler) (
        kube_horizontalpodautoscaler_status_desired_replicas
        >= (kube_horizontalpodautoscaler_spec_max_replicas > kube_horizontalpodautoscaler_spec_min_replicas)
      )
      * on (namespace, horizontalpodautoscaler) group_left (workload_kind, workload)
      label_replace(
        label_replace(kube_horizontalpodautoscaler_info, "workload", "$1", "scaletargetref_name", "(.+)"),
        "workload_kind", "$1", "scaletargetref_kind", "(.+)"
      )
      and on (namespace, horizontalpodautoscaler)
      kube_horizontalpodautoscaler_status_condition{condition="ScalingLimited", status="true"} == 1
    for: 15m
    keep_firing_for: 10m
    labels: {severity: warning, workload_kind: "", workload: ""}
    annotations:
      summary: An autoscaler needs more pods than its maximum allows.
      description: HorizontalPodAutoscaler {{ $labels.namespace }}/{{ $labels.horizontalpodautoscaler }} needs more than its maximum of {{ $value }} pods for {{ $labels.workload_kind }} {{ $labels.workload }}.
      action: If the load is expected, raise maxReplicas.
      link: *workload

  # Quotas on the number of other objects are often used up on purpose.
  - alert: QuotaAlmostUsed
    expr: |
      max by (namespace, resourcequota, resource) (kube_resourcequota{type="used", resource=~".*(cpu|memory|storage|pods)"})
      / (max by (namespace, resourcequota, resource) (kube_resourcequota{type="hard", resource=~".*(cpu|memory|storage|pods)"}) > 0)
      >= 0.95
    for: 15m
    keep_firing_for: 10m
    labels: {severity: warning}
    annotations:
      summary: A namespace uses 95 % of its quota of CPU, memory, storage or pods.
      description: Namespace {{ $labels.namespace }} uses {{ printf "%.2f" $value | humanizePercentage }} of {{ $labels.resource }} in quota {{ $labels.resourcequota }}.
      action: Raise the quota, or lower the usage. At the quota, rollouts and autoscalers cannot create pods.
      link: *namespace

- name: nodes
  rules:
  # A new node reports false while it starts. The status is unknown if the kubelet has stopped reporting.
  - alert: NodeNotReady
    expr: |
      max by (node) (
        kube_node_status_condition{condition="Ready", status="unknown"} == 1
        or (kube_node_status_condition{condition="Ready", status="false"} == 1 unless on (node) kube_node_created > time() - 600)
      )
      unless on (node) (
        kube_node_spec_unschedulable == 1
        or kube_node_spec_taint{key=~"ToBeDeletedByClusterAutoscaler|karpenter.sh/disrupted|karpenter.sh/disruption"}
        or kube_node_spec_taint{key=~"cloud.google.com/impending-node-termination|remediator.kubernetes.azure.com/unschedulable"}
        or kube_node_spec_taint{key=~"aws-node-termination-handler/spot-itn|aws-node-termination-handler/asg-lifecycle-termination|aws-node-termination-handler/scheduled-maintenance"}
        or kube_node_deletion_timestamp
      )
    for: 2m
    keep_firing_for: 2m
    labels: {severity: critical}
    annotations:
      summary: A node is not ready, and is neither cordoned nor being removed.
      description: Node {{ $labels.node }} is not ready.
      action: Look at its last minutes, and check the machine, its network and its kubelet. If it will not return, delete the Node.
      link: &node /node/{{ $labels.node }}

  - alert: NodeFlapping
    expr: max by (node) (rollcall_check_failing{check="node_flapping"})
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: A node keeps failing and recovering.
      description: Node {{ $labels.node }} is unstable.
      action: Check its kubelet, its container runtime, its memory and its network. Drain it until it is repaired.
      link: *node

  - alert: NodeUnderPressure
    expr: |
      max by (node, condition) (kube_node_status_condition{condition=~"MemoryPressure|DiskPressure|PIDPressure", status="true"} == 1)
      unless on (node) kube_node_spec_unschedulable == 1
    for: 2m
    keep_firing_for: 10m
    labels: {severity: warning}
    annotations:
      summary: A node is short of memory, disk space or process IDs, and may evict pods.
      description: Node {{ $labels.node }} reports {{ $labels.condition }}.
      action: Find the pods that use the most, and give them limits or move them.
      link: *node

- name: usage
  rules:
  # A second usually has ten scheduler periods. The first comparison leaves out the short bursts of idle containers.
  - alert: ContainerCPUThrottled
    expr: |
      (sum by (namespace, pod, container, node) (rate(container_cpu_cfs_throttled_periods_total{container!=""}[5m])) > 5)
      / sum by (namespace, pod, container, node) (rate(container_cpu_cfs_periods_total{container!=""}[5m]))
      > 0.5
    for: 15m
    keep_firing_for: 10m
    labels: {severity: info}
    annotations:
      summary: A container reaches its CPU limit more than half of the time.
      description: Container {{ $labels.container }} of pod {{ $labels.namespace }}/{{ $labels.pod }} is throttled in {{ printf "%.2f" $value | humanizePercentage }} of its CPU periods.
      action: If it is too slow, raise or remove its CPU limit, or add replicas.
      link: *pod

  - alert: NodeMemorySaturated
    expr: |
      max by (node) (node_memory_MemAvailable_bytes) / max by (node) (node_memory_MemTotal_bytes) < 0.05
    for: 15m
    keep_firing_for: 10m
    labels: {severity: warning}
    annotations:
      summary: Less than 5 % of a node's memory is available.
      description: Node {{ $labels.node }} has {{ printf "%.3f" $value | humanizePercentage }} of its memory left.
      action: Find the pods that use more than they request, and raise their requests so that the scheduler spreads them.
      link: *node

  - alert: NodeCPUSaturated
    expr: |
      sum by (node) (rate(node_cpu_usage_seconds_total[5m])) / max by (node) (machine_cpu_cores) > 0.95
    for: 30m
    keep_firing_for: 10m
    labels: {severity: warning}
    annotations:
      summary: A node uses more than 95 % of its CPU.
      description: Node {{ $labels.node }} uses {{ printf "%.2f" $value | humanizePercentage }} of its cores.
      action: Find the pods that use more than they request, and raise their requests or add nodes.
      link: *node

  # Kubelets rotate a certificate by 90 % of its lifetime, so one that lasts 20 days or more never gets this old.
  - alert: KubeletCertificateExpiring
    expr: |
      min by (node) (kubelet_certificate_manager_client_ttl_seconds) < 172800
      or min by (node) (kubelet_certificate_manager_server_ttl_seconds) < 172800
    for: 15m
    labels: {severity: critical}
    annotations:
      summary: A certificate of a kubelet expires within two days.
      description: A certificate of the kubelet on node {{ $labels.node }} expires in {{ humanizeDuration $value }}.
      action: Look for pending requests with kubectl get csr, and for errors of the rotation in the kubelet's log.
      link: *node

- name: storage
  rules:
  # A raw block volume has neither available nor used bytes.
  - alert: VolumeAlmostFull
    expr: |
      max by (namespace, persistentvolumeclaim, node) (kubelet_volume_stats_available_bytes)
      / max by (namespace, persistentvolumeclaim, node) (kubelet_volume_stats_capacity_bytes) < 0.05
      unless on (namespace, persistentvolumeclaim) kubelet_volume_stats_used_bytes == 0
      unless on (namespace, persistentvolumeclaim)
      min by (namespace, persistentvolumeclaim) (kube_pod_spec_volumes_persistentvolumeclaims_readonly) == 1
      unless on (namespace, persistentvolumeclaim) (
        kube_persistentvolumeclaim_access_mode{access_mode="ReadOnlyMany"}
        unless on (namespace, persistentvolumeclaim) kube_persistentvolumeclaim_access_mode{access_mode!="ReadOnlyMany"}
        or kube_persistentvolumeclaim_labels{label_excluded_from_alerts="true"}
      )
    for: 5m
    keep_firing_for: 10m
    labels: {severity: critical}
    annotations:
      summary: Less than 5 % of a writable volume is available.
      description: Volume {{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} has {{ printf "%.3f" $value | humanizePercentage }} of its space left.
      action: &growVolume Delete data, or raise the storage request of the claim.
      link: *namespace

  # A file system without a limit of inodes may always report 0 as free. The second comparison holds if one was free in the last day.
  - alert: VolumeAlmostOutOfInodes
    expr: |
      (
        max by (namespace, persistentvolumeclaim, node) (kubelet_volume_stats_inodes_free)
        / max by (namespace, persistentvolumeclaim, node) (kubelet_volume_stats_inodes) < 0.05
      )
      < on (namespace, persistentvolumeclaim) group_left ()
      max by (namespace, persistentvolumeclaim) (max_over_time(kubelet_volume_stats_inodes_free[1d]))
      unless on (namespace, persistentvolumeclaim)
      min by (namespace, persistentvolumeclaim) (kube_pod_spec_volumes_persistentvolumeclaims_readonly) == 1
      unless on (namespace, persistentvolumeclaim) (
        kube_persistentvolumeclaim_access_mode{access_mode="ReadOnlyMany"}
        unless on (namespace, persistentvolumeclaim) kube_persistentvolumeclaim_access_mode{access_mode!="ReadOnlyMany"}
        or kube_persistentvolumeclaim_labels{label_excluded_from_alerts="true"}
      )
    for: 5m
    keep_firing_for: 10m
    labels: {severity: critical}
    annotations:
      summary: Less than 5 % of a writable volume's inodes are free.
      description: Volume {{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} has {{ printf "%.3f" $value | humanizePercentage }} of its inodes left.
      action: &moreInodes Delete small files, or raise the storage request of the claim.
      link: *namespace

  # A file system that has turned read-only after an error still counts.
  # The matcher leaves out images, which are always full, and file systems in memory. By default, kubelets evict pods at 10 %.
  - alert: NodeDiskAlmostFull
    expr: |
      max by (node, mountpoint) (node_filesystem_avail_bytes{fstype!~"tmpfs|ramfs|overlay|squashfs|erofs|iso9660|udf"})
      / max by (node, mountpoint) (node_filesystem_size_bytes{fstype!~"tmpfs|ramfs|overlay|squashfs|erofs|iso9660|udf"}) < 0.1
      unless on (node, mountpoint) min_over_time(node_filesystem_readonly[1d]) == 1
    for: 5m
    keep_firing_for: 10m
    labels: {severity: critical}
    annotations:
      summary: Less than 10 % of a node's file system is available.
      description: File system {{ $labels.mountpoint }} on node {{ $labels.node }} has {{ printf "%.3f" $value | humanizePercentage }} of its space left.
      action: &growDisk Find the pods with large logs or ephemeral storage, remove unused images, or enlarge the disk.
      link: *node

  # A file system has a limit of inodes if its type always has one, or if an inode was free in the last day.
  - alert: NodeDiskAlmostOutOfInodes
    expr: |
      max by (node, mountpoint) (node_filesystem_files_free{fstype!~"tmpfs|ramfs|overlay|squashfs|erofs|iso9660|udf"})
      / max by (node, mountpoint) (node_filesystem_files{fstype!~"tmpfs|ramfs|overlay|squashfs|erofs|iso9660|udf"}) < 0.05
      and on (node, mountpoint) (
        node_filesystem_files{fstype=~"ext2|ext3|ext4|xfs"}
        or max by (node, mountpoint) (max_over_time(node_filesystem_files_free[1d])) > 0
      )
      unless on (node, mountpoint) min_over_time(node_filesystem_readonly[1d]) == 1
    for: 5m
    keep_firing_for: 10m
    labels: {severity: critical}
    annotations:
      summary: Less than 5 % of the inodes of a node's file system are free.
      description: File system {{ $labels.mountpoint }} on node {{ $labels.node }} has {{ printf "%.3f" $value | humanizePercentage }} of its inodes left.
      action: &findFiles Find the directory with the most files with du --inodes, and remove unused images.
      link: *node

- name: trends
  rules:
  # Usage and limit are joined in the aggregator. Leaving out small containers makes that cheaper.
  - alert: ContainerNearMemoryLimit
    expr: |
      max by (namespace, pod, container, node) (container_memory_working_set_bytes{container!=""} > 100e6)
      / max by (namespace, pod, container, node) (kube_pod_container_resource_limits{resource="memory"} > 100e6)
      > 0.95
    for: 15m
    keep_firing_for: 15m
    labels: {severity: warning}
    annotations:
      summary: A container uses more than 100 MB, and more than 95 % of its memory limit.
      description: Container {{ $labels.container }} of pod {{ $labels.namespace }}/{{ $labels.pod }} uses {{ printf "%.2f" $value | humanizePercentage }} of its memory limit.
      action: Raise the limit before the container is killed, or find out why its memory grows.
      link: *pod

  # "for" is twice the window, so that a single large write, such as the first load of a new volume, does not fire.
  - alert: VolumeFillingUp
    expr: |
      max by (namespace, persistentvolumeclaim, node) (kubelet_volume_stats_available_bytes)
      / max by (namespace, persistentvolumeclaim, node) (kubelet_volume_stats_capacity_bytes) < 0.4
      and max by (namespace, persistentvolumeclaim, node) (predict_linear(kubelet_volume_stats_available_bytes[30m], 43200)) < 0
      unless on (namespace, persistentvolumeclaim) (
        kube_persistentvolumeclaim_access_mode{access_mode="ReadOnlyMany"}
        unless on (namespace, persistentvolumeclaim) kube_persistentvolumeclaim_access_mode{access_mode!="ReadOnlyMany"}
        or kube_persistentvolumeclaim_labels{label_excluded_from_alerts="true"}
      )
    for: 1h
    keep_firing_for: 30m
    labels: {severity: warning}
    annotations:
      summary: A volume will be full within 12 hours at its current rate.
      description: Volume {{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} is filling up, and {{ printf "%.2f" $value | humanizePercentage }} of it is available.
      action: *growVolume
      link: *namespace

  - alert: VolumeRunningOutOfInodes
    expr: |
      max by (namespace, persistentvolumeclaim, node) (kubelet_volume_stats_inodes_free)
      / max by (namespace, persistentvolumeclaim, node) (kubelet_volume_stats_inodes) < 0.4
      and max by (namespace, persistentvolumeclaim, node) (predict_linear(kubelet_volume_stats_inodes_free[30m], 43200)) < 0
      unless on (namespace, persistentvolumeclaim) (
        kube_persistentvolumeclaim_access_mode{access_mode="ReadOnlyMany"}
        unless on (namespace, persistentvolumeclaim) kube_persistentvolumeclaim_access_mode{access_mode!="ReadOnlyMany"}
        or kube_persistentvolumeclaim_labels{label_excluded_from_alerts="true"}
      )
    for: 1h
    keep_firing_for: 30m
    labels: {severity: warning}
    annotations:
      summary: A volume will have no free inodes within 12 hours at its current rate.
      description: Volume {{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} is running out of inodes, and {{ printf "%.2f" $value | humanizePercentage }} of them are free.
      action: *moreInodes
      link: *namespace

  # By default, kubelets let images accumulate until 15 % of the disk is left.
  - alert: NodeDiskFillingUp
    expr: |
      max by (node, mountpoint) (node_filesystem_avail_bytes{fstype!~"tmpfs|ramfs|overlay|squashfs|erofs|iso9660|udf"})
      / max by (node, mountpoint) (node_filesystem_size_bytes{fstype!~"tmpfs|ramfs|overlay|squashfs|erofs|iso9660|udf"}) < 0.25
      and max by (node, mountpoint) (predict_linear(node_filesystem_avail_bytes{fstype!~"tmpfs|ramfs|overlay|squashfs|erofs|iso9660|udf"}[30m], 21600)) < 0
      unless on (node, mountpoint) min_over_time(node_filesystem_readonly[1d]) == 1
    for: 1h
    keep_firing_for: 30m
    labels: {severity: warning}
    annotations:
      summary: A node's file system will be full within 6 hours at its current rate.
      description: File system {{ $labels.mountpoint }} on node {{ $labels.node }} is filling up, and {{ printf "%.2f" $value | humanizePercentage }} of it is available.
      action: *growDisk
      link: *node

  - alert: NodeDiskRunningOutOfInodes
    expr: |
      max by (node, mountpoint) (node_filesystem_files_free{fstype!~"tmpfs|ramfs|overlay|squashfs|erofs|iso9660|udf"})
      / max by (node, mountpoint) (node_filesystem_files{fstype!~"tmpfs|ramfs|overlay|squashfs|erofs|iso9660|udf"}) < 0.25
      and max by (node, mountpoint) (predict_linear(node_filesystem_files_free{fstype!~"tmpfs|ramfs|overlay|squashfs|erofs|iso9660|udf"}[30m], 21600)) < 0
      unless on (node, mountpoint) min_over_time(node_filesystem_readonly[1d]) == 1
    for: 1h
    keep_firing_for: 30m
    labels: {severity: warning}
    annotations:
      summary: A node's file system will have no free inodes within 6 hours at its current rate.
      description: File system {{ $labels.mountpoint }} on node {{ $labels.node }} is running out of inodes, and {{ printf "%.2f" $value | humanizePercentage }} of them are free.
      action: *findFiles
      link: *node

- name: agents
  rules:
  # NodeNotReady reports the other nodes without samples.
  - alert: RollcallNodesMissing
    expr: |
      count(
        up{job="kubelet", metrics_path="/metrics"} == 0
        and on (node) kube_node_status_condition{condition="Ready", status="true"} == 1
        unless on (node) kube_node_created > time() - 600
      )
    for: 10m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: Nodes are ready, but Rollcall has no samples of them.
      description: Rollcall has no samples of {{ $value }} of the ready nodes. Alerts about their usage can neither start nor end.
      action: Check the agents on the missing nodes. The line at the top of the page names them, and the cause.
      link: /

- name: rollcall
  rules:
  # A restart of a minute matches in at most two evaluations. With the check, the delay of evaluations and the
  # grouping of messages, an outage is sent within five minutes at the default intervals.
  - alert: APIServerDown
    expr: max(rollcall_apiserver_down) == 1
    for: 2m
    keep_firing_for: 1m
    labels: {severity: critical}
    annotations:
      summary: The API server is down or unreachable.
      description: No aggregator is known to reach the API server. If it is down, pods cannot be scheduled or scaled. Rollcall no longer sees changes of pods and nodes, and soon no usage, so most other alerts can neither start nor end.
      action: Check the API server, etcd and the network to them. kubectl needs the API server, so open Rollcall from a node, as Troubleshooting describes.
      link: /

  - alert: APIServerFlapping
    expr: max(rollcall_check_failing{check="api_server_flapping"})
    keep_firing_for: 5m
    labels: {severity: critical}
    annotations:
      summary: The API server keeps failing and recovering.
      description: The control plane is unstable.
      action: Check whether the API server or etcd keeps restarting, for example for lack of memory.
      link: /

  - alert: APIServerRefusesWrites
    expr: max(rollcall_check_failing{check="writes_refused"})
    keep_firing_for: 2m
    labels: {severity: critical}
    annotations:
      summary: The API server is ready, but refuses writes.
      description: The control plane cannot store changes.
      action: Check the space and the alarms of etcd. If the error names an admission webhook, repair or remove that.
      link: /

  - alert: ControllersStalled
    expr: max(rollcall_check_failing{check="controllers_stalled"})
    keep_firing_for: 2m
    labels: {severity: critical}
    annotations:
      summary: The controllers of Kubernetes are not acting.
      description: The statuses of workloads have not followed their objects or pods for 4 minutes.
      action: Check that kube-controller-manager runs and has a leader. In a managed cluster, contact the provider.
      link: /

  - alert: SchedulerStalled
    expr: max(rollcall_check_failing{check="scheduler_stalled"})
    keep_firing_for: 2m
    labels: {severity: critical}
    annotations:
      summary: The scheduler is not acting.
      description: No pod has been scheduled for 4 minutes, although some are waiting.
      action: Check that kube-scheduler runs and has a leader. In a managed cluster, contact the provider.
      link: /

  - alert: RollcallAggregatorCutOff
    expr: max by (aggregator) (rollcall_aggregator_cut_off) == 1
    for: 2m
    keep_firing_for: 1m
    labels: {severity: warning}
    annotations:
      summary: One aggregator cannot reach the API server.
      description: The aggregator {{ $labels.aggregator }} cannot reach the API server, although another one can. It serves outdated states of pods and nodes.
      action: Check the network of that aggregator's node.
      link: /

  - alert: RollcallWatchFailing
    expr: max by (resource) (rollcall_watch_failing) == 1
    for: 2m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: Rollcall cannot watch a kind of object.
      description: The API server is reachable, but Rollcall cannot list or watch {{ $labels.resource }}. It no longer sees their changes, so alerts about them can neither start nor end.
      action: Read the error in the aggregator's log. If it is a refusal, apply Rollcall's manifests again, which restores its rights.
      link: /

  - alert: RollcallHistoryLost
    expr: count(rollcall_history_lost_seconds > 300)
    for: 10m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: More than 5 minutes of a node's last hour are lost.
      description: No agent has the recent history of {{ $value }} of the nodes.
      action: Check on the aggregator's debug pages that each node has a copy, and that the agents have enough disk space.
      link: /

  - alert: RollcallRetentionAtRisk
    expr: max by (limit) (rollcall_retention_need_ratio)
    for: 15m
    keep_firing_for: 30m
    labels: {severity: warning}
    annotations:
      summary: A limit may end history before the retention does.
      description: Rollcall's limit for {{ $labels.limit }} has been reached, or may not last for the retention. The list of problems has the details.
      action: Raise the agents' --max-disk for samples, changes or cluster_log (the last up to 1Gi), --max-series-disk for series, and --max-copies-disk for copies. Raise the aggregators' --state-budget for cluster_log_memory. Otherwise, lower the retention.
      link: /

  # The series of deadlines exist only while one is near.
  - alert: RollcallTrustExpiring
    expr: min by (certificate) (rollcall_certificate_deadline_timestamp_seconds{certificate!="user"})
    for: 15m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: Clients with an old copy of Rollcall's CA will fail within a month.
      description: Clients of port 8443 that keep an old copy of {{ $labels.certificate }}.crt, such as Grafana or oauth2-proxy, will fail at {{ humanizeTimestamp $value }}. Rollcall cannot see their copies, so this alert lasts until then. The API server is not affected.
      action: Give such clients the current anchor.crt of the ConfigMap rollcall-trust. Then, or if you have none, run kubectl rollcall silence set --alert RollcallTrustExpiring --for 32d --reason updated.
      link: /

  - alert: RollcallCertificateExpiring
    expr: min(rollcall_certificate_deadline_timestamp_seconds{certificate="user"})
    for: 5m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: Your certificate for port 8443 has not been renewed.
      description: The certificate in your Secret is valid only until {{ humanizeTimestamp $value }}. The API server is not affected.
      action: Renew the Secret, or find out why cert-manager has not. If the renewal is planned for later, run kubectl rollcall silence set --alert RollcallCertificateExpiring --for 7d --reason planned.
      link: /

  - alert: RollcallCertificateUnusable
    expr: max(rollcall_certificate_unusable) == 1
    for: 15m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: Your certificate for port 8443 is missing or invalid.
      description: Rollcall cannot load the certificate in your Secret. An aggregator serves the last valid one until it restarts. The API server is not affected.
      action: Read the cause in the aggregator's log, and repair the Secret.
      link: /

  - alert: RollcallSinkFailing
    expr: max by (sink) (rollcall_sink_failing) == 1
    for: 15m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: A sink does not accept samples.
      description: >-
        Rollcall cannot write to the sink {{ $labels.sink }}{{ if eq $labels.sink "remote-write" }}{{ range query "rollcall_remote_write_failing_nodes" }}
        from {{ .Value }} node{{ if ne .Value 1.0 }}s{{ end }}, such as {{ .Labels.reason }}{{ end }}{{ end }}.
      action: Read the error in an aggregator's log or /debug/export, or for remote-write in an agent's log or /debug/remotewrite. Repair the sink while the nodes still have the samples to backfill.
      link: /

  - alert: RollcallExportBehind
    expr: max(rollcall_export_delay_seconds) > 600 or max by (sink) (rollcall_remote_write_late_nodes) > 0
    for: 15m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: The long-term store lacks recent samples.
      description: >-
        {{ if index $labels "sink" }}The remote write of {{ $value }} node{{ if ne $value 1.0 }}s{{ end }} is more than ten
        minutes{{ else }}The export to the store of remote write is {{ $value | humanizeDuration }}{{ end }} behind.
      action: Read the cause at an aggregator's /debug/export, or an agent's /debug/remotewrite. Rollcall backfills the gap within the retention, at REMOTE_WRITE_BACKFILL_RATE.
      link: /

  - alert: RollcallRulesFailing
    expr: max(rollcall_rules_failing) > 0
    for: 15m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: Rules cannot be evaluated.
      description: The evaluation of {{ $value }} of the rules fails. Their alerts can neither start nor end.
      action: Read the errors with kubectl rollcall alerts rules.
      link: /

  - alert: RollcallRulesNotLoaded
    expr: max(rollcall_rule_sources_failing) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: Rule files or PrometheusRule objects cannot be loaded.
      description: Rollcall cannot load {{ $value }} of the sources of rules. It uses their last valid version until it restarts.
      action: Read the errors with kubectl rollcall alerts rules.
      link: /

  # Package unusable chooses the objects of this alert and of RollcallMonitorRefused, and adds the reason to the description.
  - alert: RollcallRulesNotEvaluated
    expr: max by (namespace, kind, name) (rollcall_rules_not_evaluated) > 0
    for: 15m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: Rules are not evaluated, because they need series that they cannot get.
      description: Rollcall does not evaluate {{ $value }} of the rules of {{ $labels.kind }} {{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.name }}.
      action: Change or remove these rules, or provide what they need. Read the reason for each with kubectl rollcall alerts rules.
      link: /alerts{{ with $labels.namespace }}/{{ . }}{{ end }}

  - alert: RollcallNotificationsFailing
    expr: max by (receiver) (rollcall_notifications_failing{receiver!~".+-silences"}) == 1
    for: 10m
    keep_firing_for: 5m
    labels: {severity: critical}
    annotations:
      summary: A receiver or an Alertmanager does not accept notifications.
      description: Rollcall cannot send notifications to {{ $labels.receiver }}.
      action: Read the error in the aggregator's log. Check that the Secret with the URLs exists, and check the URL and the network policies.
      link: /

  - alert: RollcallSilencesFailing
    expr: max by (receiver) (rollcall_notifications_failing{receiver=~".+-silences"}) == 1
    for: 10m
    keep_firing_for: 5m
    labels: {severity: warning}
    annotations:
      summary: An Alertmanager gets alerts, but does not follow Rollcall's silences.
      description: Rollcall cannot update {{ $labels.receiver }}.
      action: Read the error in the aggregator's log. A proxy must allow /api/v2/silences, /api/v2/silence and reading /api/v2/alerts.
      link: /

  - alert: Watchdog
    expr: vector(1)
    labels: {severity: none}
    annotations:
      summary: This alert always fires, and is sent only to Alertmanager.
      description: Rollcall evaluates its rules and sends their alerts.
      action: In Alertmanager, route it to a service that notifies you when it stops arriving.
      link: /
