# Each scenario runs all built-in alerts for 180 minutes, and lists every period in which one fires.
# Series have one sample a minute, in the notation of promtool. Minute 0 is the Unix time 60000.
# A kube_* series that starts at minute 0 also has its first value in the two minutes before.
# An alert is listed with the labels of its rule's result.
# $c stands for the labels of a container, $p of its pod, $v of a volume and $fs of a file system.
# $d stands for the labels of a Deployment, and $h of an autoscaler.
- name: a crash loop fires once, although the container runs for 8 minutes in between
  series: |
    kube_pod_container_status_restarts_total{$c} 0 3 4 5x9 6x12 7x160
    kube_pod_container_status_waiting_reason{$c, reason="CrashLoopBackOff"} _ 1x6 _x8 1x4
    kube_pod_container_status_last_terminated_timestamp{$c} _ 60050x14 60950x165
  fires: ['ContainerCrashLooping{container="app", namespace="shop", pod="web"} 3-31']
- name: a crash loop whose status stays terminated during the back-off
  series: |
    kube_pod_container_status_restarts_total{$c} 4x9
    kube_pod_container_status_terminated_reason{$c, reason="Error"} 1x2 _x3 1x3
    kube_pod_container_status_terminated_reason{$c, reason="OOMKilled"} _x3 1x2
  fires: ['ContainerCrashLooping{container="app", namespace="shop", pod="web"} 2-20']
- name: a crash loop of an init container is one alert
  series: |
    kube_pod_init_container_status_restarts_total{$c} 3+1x59
    kube_pod_init_container_status_waiting_reason{$c, reason="CrashLoopBackOff"} 1x59
    kube_pod_container_status_waiting_reason{$p, container="main", reason="PodInitializing"} 1x59
  fires: ['ContainerCrashLooping{container="app", namespace="shop", pod="web"} 2-70']
- name: a container restarts three times while its database starts, and once more later
  series: |
    kube_pod_container_status_restarts_total{$c} 2 3x59 4x119
    kube_pod_container_status_waiting_reason{$c, reason="CrashLoopBackOff"} 1
    kube_pod_container_status_last_terminated_timestamp{$c} 59990x60 63660x119
- name: a reboot ends two containers with old restarts, one of them gracefully
  series: |
    kube_pod_container_status_restarts_total{$c} 3x9 4x170
    kube_pod_container_status_terminated_reason{$c, reason="Unknown"} _x5 1x4
    kube_pod_container_status_last_terminated_timestamp{$c} 40000x9 60300x170
    kube_pod_init_container_status_restarts_total{$p, container="proxy"} 3x9 4x170
    kube_pod_init_container_state_started{$p, container="proxy"} 40000x9 60600x170
    kube_pod_init_container_status_terminated_reason{$p, container="proxy", reason="Error"} _x5 1x4
- name: a Job succeeded after restarts
  series: |
    kube_pod_container_status_restarts_total{$c} 4x180
    kube_pod_container_status_terminated_reason{$c, reason="Completed"} 1x180
    kube_pod_status_phase{$p, phase="Succeeded"} 1x180
    kube_pod_completion_time{$p} 60000x180
    kube_job_failed{namespace="shop", job_name="load", condition="true"} 0x180
    kube_job_failed{namespace="shop", job_name="load", condition="false"} 1x180
- name: a Job succeeded after restarts, and a proxy keeps its pod running
  series: |
    kube_pod_restart_policy{$p, type="OnFailure"} 1x180
    kube_pod_container_status_restarts_total{$c} 4x180
    kube_pod_container_status_terminated_reason{$c, reason="Completed"} 1x180
    kube_pod_container_status_last_terminated_timestamp{$c} 60000x180
- name: a server and a sidecar keep exiting with code 0, and an init container has succeeded
  series: |
    kube_pod_restart_policy{$p, type="Always"} 1x180
    kube_pod_container_status_restarts_total{$c} 4x180
    kube_pod_container_status_terminated_reason{$c, reason="Completed"} 1x180
    kube_pod_init_container_info{$p, container="proxy", restart_policy="Always"} 1x180
    kube_pod_init_container_status_restarts_total{$p, container="proxy"} 4x180
    kube_pod_init_container_status_terminated_reason{$p, container="proxy", reason="Completed"} 1x180
    kube_pod_init_container_info{$p, container="setup"} 1x180
    kube_pod_init_container_status_restarts_total{$p, container="setup"} 4x180
    kube_pod_init_container_status_terminated_reason{$p, container="setup", reason="Completed"} 1x180
  fires:
  - 'ContainerCrashLooping{container="app", namespace="shop", pod="web"} 2-'
  - 'ContainerCrashLooping{container="proxy", namespace="shop", pod="web"} 2-'

- name: an OOM kill is one alert before and after the restart
  series: |
    kube_pod_container_status_terminated_reason{$c, reason="OOMKilled"} _x5 1
    kube_pod_completion_time{$p} _x5 60290
    kube_pod_container_status_last_terminated_reason{$c, reason="OOMKilled"} _x6 1x174
    kube_pod_container_status_last_terminated_timestamp{$c} _x6 60290x174
  fires: ['ContainerOOMKilled{container="app", namespace="shop", pod="web"} 5-20']
- name: a second container finishes 30 minutes after an OOM kill
  series: |
    kube_pod_created{$p} 40000x180
    kube_pod_container_status_terminated_reason{$c, reason="OOMKilled"} _x5 1x175
    kube_pod_container_status_terminated_reason{$p, container="upload", reason="Completed"} _x35 1x145
    kube_pod_completion_time{$p} _x5 60290x29 62090x145
  fires: ['ContainerOOMKilled{container="app", namespace="shop", pod="web"} 5-20']
- name: an OOM kill of a sidecar
  series: |
    kube_pod_init_container_status_last_terminated_reason{$c, reason="OOMKilled"} 1x180
    kube_pod_init_container_status_last_terminated_timestamp{$c} 60000x180
  fires: ['ContainerOOMKilled{container="app", namespace="shop", pod="web"} 0-15']
- name: an old OOM kill is overwritten by another exit
  series: |
    kube_pod_created{$p} 40000x180
    kube_pod_container_status_last_terminated_reason{$c, reason="OOMKilled"} 1x59
    kube_pod_container_status_last_terminated_reason{$c, reason="Error"} _x60 1x120
    kube_pod_container_status_last_terminated_timestamp{$c} 50000x59 63590x120
- name: a new OOM kill is overwritten by another exit
  series: |
    kube_pod_created{$p} 40000x180
    kube_pod_container_status_terminated_reason{$c, reason="OOMKilled"} _x5 1
    kube_pod_container_status_last_terminated_reason{$c, reason="Error"} _x6 1x174
    kube_pod_container_status_last_terminated_timestamp{$c} _x6 60350x174
  fires: ['ContainerOOMKilled{container="app", namespace="shop", pod="web"} 5-12']
- name: old OOM kills appear when Rollcall is installed
  series: |
    kube_pod_created{$p} _x5 40000x175
    kube_pod_container_status_last_terminated_reason{$c, reason="OOMKilled"} _x5 1x175
    kube_pod_container_status_last_terminated_timestamp{$c} _x5 50000x175
- name: an old OOM kill appears again after a hole in the data
  series: |
    kube_pod_created{$p} 40000x9 _x3 40000x60
    kube_pod_container_status_last_terminated_reason{$c, reason="OOMKilled"} 1x9 _x3 1x60
    kube_pod_container_status_last_terminated_timestamp{$c} 50000x9 _x3 50000x60
- name: a new pod is killed and deleted within a minute
  series: |
    kube_pod_created{$p} _x5 60280
    kube_pod_container_status_terminated_reason{$c, reason="OOMKilled"} _x5 1
  fires: ['ContainerOOMKilled{container="app", namespace="shop", pod="web"} 5-12']
- name: an init container is killed after a short run
  series: |
    kube_pod_init_container_state_started{$c} 60000x180
    kube_pod_init_container_status_terminated_reason{$c, reason="OOMKilled"} _ 1x179
  fires: ['ContainerOOMKilled{container="app", namespace="shop", pod="web"} 1-15']
- name: an init container is killed after a long run
  series: |
    kube_pod_created{$p} 40000x180
    kube_pod_init_container_status_terminated_reason{$c, reason="OOMKilled"} _x5 1x175
  fires: ['ContainerOOMKilled{container="app", namespace="shop", pod="web"} 5-12']

- name: an image cannot be pulled, for changing reasons
  series: |
    kube_pod_container_status_waiting_reason{$c, reason="ErrImagePull"} 1 _x6 1
    kube_pod_container_status_waiting_reason{$c, reason="ImagePullBackOff"} _ 1x5 _ 1x51
  fires: ['ContainerCannotStart{container="app", namespace="shop", pod="web"} 5-62']
- name: pods have passed their deadline while they waited for an image and for a node
  series: |
    kube_pod_container_status_waiting_reason{$c, reason="ImagePullBackOff"} 1x180
    kube_pod_status_phase{$p, phase="Failed"} 1x180
    kube_pod_status_unscheduled_time{namespace="shop", pod="db"} 60000x180
    kube_pod_status_phase{namespace="shop", pod="db", phase="Failed"} 1x180
- name: a pull fails briefly, and then takes long
  series: |
    kube_pod_container_status_waiting_reason{$c, reason="ImagePullBackOff"} 1x2
    kube_pod_container_status_waiting_reason{$c, reason="ContainerCreating"} _x3 1x15
- name: a volume cannot be mounted
  series: |
    kube_pod_container_status_waiting_reason{$c, reason="ContainerCreating"} 1x59
  fires: ['PodStuckStarting{namespace="shop", pod="web"} 30-60']
- name: two pods find no node
  series: |
    kube_pod_status_unscheduled_time{$p} 60000x59
    kube_pod_status_unscheduled_time{namespace="shop", pod="db"} _ 60060x28
  fires: ['PodsUnschedulable{namespace="shop", pod="web"} 13-65']
- name: one pod waits for a new node, and another at a gate
  series: |
    kube_pod_status_unscheduled_time{namespace="shop", pod="db"} 60000x8
    kube_pod_status_unscheduled_time{$p} 60000x180
    kube_pod_status_reason{$p, reason="SchedulingGated"} 1x180

- name: a container is throttled in 8 of 10 periods, and another in 2
  series: |
    container_cpu_cfs_throttled_periods_total{$c, node="n1"} 0+480x180
    container_cpu_cfs_throttled_periods_total{$p, node="n1"} 0+480x180
    container_cpu_cfs_throttled_periods_total{$p, container="proxy", node="n1"} 0+120x180
    container_cpu_cfs_periods_total{$c, node="n1"} 0+600x180
    container_cpu_cfs_periods_total{$p, node="n1"} 0+600x180
    container_cpu_cfs_periods_total{$p, container="proxy", node="n1"} 0+600x180
  fires: ['ContainerCPUThrottled{container="app", namespace="shop", node="n1", pod="web"} 19-']
- name: a container is throttled in 45 of 100 short periods, and an idle one in all of its few
  series: |
    container_cpu_cfs_throttled_periods_total{$c, node="n1"} 0+2700x180
    container_cpu_cfs_periods_total{$c, node="n1"} 0+6000x180
    container_cpu_cfs_throttled_periods_total{$p, container="proxy", node="n1"} 0+10x180
    container_cpu_cfs_periods_total{$p, container="proxy", node="n1"} 0+10x180
- name: one container is near its memory limit, and another is not
  series: |
    container_memory_working_set_bytes{$c, node="n1"} 990e6x59 500e6x120
    container_memory_working_set_bytes{$p, container="proxy", node="n1"} 900e6x180
    kube_pod_container_resource_limits{$c, node="n1", resource="memory"} 1e9x180
    kube_pod_container_resource_limits{$p, container="proxy", node="n1", resource="memory"} 1e9x180
  fires: ['ContainerNearMemoryLimit{container="app", namespace="shop", node="n1", pod="web"} 15-75']

- name: a Deployment has no ready pod for a minute, and later for 20
  series: |
    kube_deployment_spec_replicas{$d} 2x180
    kube_deployment_status_replicas_ready{$d} 2x9 0 2x48 0x19 2x100
  fires: ['WorkloadDown{namespace="shop", workload="web", workload_kind="Deployment"} 62-82']
- name: a Deployment is scaled to zero
  series: |
    kube_deployment_spec_replicas{$d} 2x9 0x170
    kube_deployment_status_replicas_ready{$d} 2x9 0x170
- name: the pod of a DaemonSet is ready only now and then
  series: |
    kube_daemonset_status_desired_number_scheduled{namespace="shop", daemonset="log"} 1x180
    kube_daemonset_status_number_ready{namespace="shop", daemonset="log"} 1x59 0 1 0 1 0 1 0 1x113
  fires: ['WorkloadDown{namespace="shop", workload="log", workload_kind="DaemonSet"} 62-69']
- name: a stuck rollout of a Deployment is one alert
  series: |
    kube_deployment_spec_replicas{namespace="shop", deployment="web"} 4x180
    kube_deployment_status_replicas_available{namespace="shop", deployment="web"} 3x59 4x120
    kube_deployment_status_condition{namespace="shop", deployment="web", condition="Progressing", status="true", reason="ReplicaSetUpdated"} 1x9
    kube_deployment_status_condition{namespace="shop", deployment="web", condition="Progressing", status="false", reason="ProgressDeadlineExceeded"} _x10 1x49
  fires: ['DeploymentRolloutStuck{deployment="web", namespace="shop"} 11-60']
- name: a long rollout, a scale-up, and a Deployment without replicas
  series: |
    kube_deployment_spec_replicas{namespace="shop", deployment="web"} 4x99 20x80
    kube_deployment_status_replicas_available{namespace="shop", deployment="web"} 3x59 4x39 4+2x8 20x71
    kube_deployment_status_condition{namespace="shop", deployment="web", condition="Progressing", status="true", reason="ReplicaSetUpdated"} 1x59
    kube_deployment_spec_replicas{namespace="shop", deployment="off"} 0x180
    kube_deployment_status_replicas_available{namespace="shop", deployment="off"} 0x180
- name: a Deployment lacks a pod
  series: |
    kube_deployment_spec_replicas{namespace="shop", deployment="web"} 2x180
    kube_deployment_status_replicas_available{namespace="shop", deployment="web"} 1x29 2 1x28 2x120
    kube_deployment_status_condition{namespace="shop", deployment="web", condition="Progressing", status="true", reason="NewReplicaSetAvailable"} 1x180
  fires: ['DeploymentReplicasMissing{deployment="web", namespace="shop"} 15-65']

- name: a stuck rollout of a StatefulSet
  series: |
    kube_statefulset_replicas{namespace="shop", statefulset="db"} 3x180
    kube_statefulset_status_replicas{namespace="shop", statefulset="db"} 3x180
    kube_statefulset_status_replicas_ready{namespace="shop", statefulset="db"} 2x59 3x120
    kube_statefulset_status_replicas_updated{namespace="shop", statefulset="db"} 0 1x179
    kube_statefulset_status_current_revision{namespace="shop", statefulset="db", revision="a"} 1x180
    kube_statefulset_status_update_revision{namespace="shop", statefulset="db", revision="b"} 1x180
  fires: ['StatefulSetRolloutStuck{namespace="shop", statefulset="db"} 15-65']
- name: a slow rollout of a StatefulSet ends at its partition
  series: |
    kube_statefulset_replicas{namespace="shop", statefulset="db"} 9x180
    kube_statefulset_status_replicas{namespace="shop", statefulset="db"} 9x180
    kube_statefulset_status_replicas_ready{namespace="shop", statefulset="db"} 8x39 9x140
    kube_statefulset_status_replicas_updated{namespace="shop", statefulset="db"} 1x9 2x9 3x9 4x150
    kube_statefulset_status_current_revision{namespace="shop", statefulset="db", revision="a"} 1x180
    kube_statefulset_status_update_revision{namespace="shop", statefulset="db", revision="b"} 1x180
- name: a StatefulSet with OnDelete loses a pod long after its update
  series: |
    kube_statefulset_replicas{namespace="shop", statefulset="db"} 3x180
    kube_statefulset_status_replicas{namespace="shop", statefulset="db"} 3x180
    kube_statefulset_status_replicas_ready{namespace="shop", statefulset="db"} 3x59 2x120
    kube_statefulset_status_replicas_updated{namespace="shop", statefulset="db"} 3x180
    kube_statefulset_status_current_revision{namespace="shop", statefulset="db", revision="a"} 1x180
    kube_statefulset_status_update_revision{namespace="shop", statefulset="db", revision="b"} 1x180
  fires: ['StatefulSetReplicasMissing{namespace="shop", statefulset="db"} 75-']
- name: a StatefulSet with OnDelete cannot create a pod long after its update
  series: |
    kube_statefulset_replicas{namespace="shop", statefulset="db"} 3x180
    kube_statefulset_status_replicas{namespace="shop", statefulset="db"} 2x180
    kube_statefulset_status_replicas_ready{namespace="shop", statefulset="db"} 2x180
    kube_statefulset_status_replicas_updated{namespace="shop", statefulset="db"} 2x180
    kube_statefulset_status_current_revision{namespace="shop", statefulset="db", revision="a"} 1x180
    kube_statefulset_status_update_revision{namespace="shop", statefulset="db", revision="b"} 1x180
  fires: ['StatefulSetReplicasMissing{namespace="shop", statefulset="db"} 15-']
- name: the only pod of a StatefulSet is updated to a bad image
  series: |
    kube_statefulset_replicas{namespace="shop", statefulset="db"} 1x180
    kube_statefulset_status_replicas{namespace="shop", statefulset="db"} 1x180
    kube_statefulset_status_replicas_ready{namespace="shop", statefulset="db"} 0x180
    kube_statefulset_status_replicas_updated{namespace="shop", statefulset="db"} 1x180
    kube_statefulset_status_current_revision{namespace="shop", statefulset="db", revision="a"} 1x180
    kube_statefulset_status_update_revision{namespace="shop", statefulset="db", revision="b"} 1x180
  fires: ['StatefulSetReplicasMissing{namespace="shop", statefulset="db"} 15-', 'WorkloadDown{namespace="shop", workload="db", workload_kind="StatefulSet"} 2-']
- name: a StatefulSet starts its pods in turn, and later loses one
  series: |
    kube_statefulset_replicas{namespace="shop", statefulset="db"} 4x180
    kube_statefulset_status_replicas_ready{namespace="shop", statefulset="db"} 1x19 2x9 3x9 4x59 3x80
    kube_statefulset_status_replicas_updated{namespace="shop", statefulset="db"} 1x9 2x9 3x9 4x150
    kube_statefulset_status_current_revision{namespace="shop", statefulset="db", revision="a"} 1x180
    kube_statefulset_status_update_revision{namespace="shop", statefulset="db", revision="a"} 1x180
  fires: ['StatefulSetReplicasMissing{namespace="shop", statefulset="db"} 115-']

- name: a rollout of a DaemonSet progresses for 40 minutes, and then stops
  series: |
    kube_daemonset_status_desired_number_scheduled{namespace="shop", daemonset="log"} 50x180
    kube_daemonset_status_updated_number_scheduled{namespace="shop", daemonset="log"} 0+1x40 40x139
    kube_daemonset_status_number_unavailable{namespace="shop", daemonset="log"} 1x180
    kube_pod_info{namespace="shop", pod="log-1", node="n1", created_by_kind="DaemonSet", created_by_name="log"} 1x180
    kube_pod_status_ready{namespace="shop", pod="log-1", condition="true"} 0x180
  fires: ['DaemonSetRolloutStuck{daemonset="log", namespace="shop"} 54-']
- name: a DaemonSet lacks a pod while another node is down
  series: |
    kube_daemonset_status_desired_number_scheduled{namespace="shop", daemonset="log"} 3x180
    kube_daemonset_status_updated_number_scheduled{namespace="shop", daemonset="log"} 3x180
    kube_daemonset_status_number_unavailable{namespace="shop", daemonset="log"} 1x59 0x120
    kube_pod_info{namespace="shop", pod="log-1", node="n1", created_by_kind="DaemonSet", created_by_name="log"} 1x180
    kube_pod_status_ready{namespace="shop", pod="log-1", condition="true"} 0x59 1x120
    kube_pod_info{namespace="shop", pod="log-2", node="n2", created_by_kind="DaemonSet", created_by_name="log"} 1x180
    kube_pod_status_ready{namespace="shop", pod="log-2", condition="true"} 0x180
    kube_node_status_condition{node="n2", condition="Ready", status="true"} 0x180
  fires: ['DaemonSetPodsMissing{daemonset="log", namespace="shop"} 15-70']
- name: a node has no room for the pod of one DaemonSet, and the pods of another are refused
  series: |
    kube_daemonset_status_desired_number_scheduled{namespace="shop", daemonset="log"} 3x180
    kube_daemonset_status_updated_number_scheduled{namespace="shop", daemonset="log"} 3x180
    kube_daemonset_status_number_unavailable{namespace="shop", daemonset="log"} 1x180
    kube_pod_info{$p, created_by_kind="DaemonSet", created_by_name="log"} 1x180
    kube_pod_status_unschedulable{$p} 1x180
    kube_daemonset_status_desired_number_scheduled{namespace="shop", daemonset="root"} 3x180
    kube_daemonset_status_current_number_scheduled{namespace="shop", daemonset="root"} 0x180
    kube_daemonset_status_updated_number_scheduled{namespace="shop", daemonset="root"} 0x180
    kube_daemonset_status_number_unavailable{namespace="shop", daemonset="root"} 3x180
  fires: ['DaemonSetPodsMissing{daemonset="log", namespace="shop"} 15-', 'DaemonSetRolloutStuck{daemonset="root", namespace="shop"} 10-']
- name: nodes are added one after another
  series: |
    kube_node_created{node="n1"} 60000x180
    kube_node_created{node="n2"} _x9 60540x171
    kube_node_status_condition{node="n1", condition="Ready", status="false"} 1x4 0x175
    kube_daemonset_status_desired_number_scheduled{namespace="shop", daemonset="log"} 3x180
    kube_daemonset_status_updated_number_scheduled{namespace="shop", daemonset="log"} 3x180
    kube_daemonset_status_number_unavailable{namespace="shop", daemonset="log"} 1x17 0x162
    kube_pod_info{namespace="shop", pod="log-1", node="n1", created_by_kind="DaemonSet", created_by_name="log"} 1x180
    kube_pod_status_ready{namespace="shop", pod="log-1", condition="true"} 0x8 1x171
    kube_pod_info{namespace="shop", pod="log-2", node="n2", created_by_kind="DaemonSet", created_by_name="log"} 1x180
    kube_pod_status_ready{namespace="shop", pod="log-2", condition="true"} _x9 0x8 1x162

- name: a Job fails
  series: |
    kube_job_failed{namespace="shop", job_name="load", condition="true"} _x5 1x54
    kube_job_owner{namespace="shop", job_name="load"} 1x59
  fires: ['JobFailed{job_name="load", namespace="shop"} 5-66']
- name: two Jobs are deleted right after they fail, and one belongs to a CronJob
  series: |
    kube_job_failed{namespace="shop", job_name="load", condition="true"} _x5 1
    kube_job_failed{namespace="shop", job_name="report-1", condition="true"} _x5 1
    kube_job_owner{namespace="shop", job_name="report-1", owner_kind="CronJob", owner_name="report"} 1x5
  fires: ['JobFailed{job_name="load", namespace="shop"} 5-12']
- name: two runs of a CronJob fail, and the third succeeds
  series: |
    kube_cronjob_created{namespace="shop", cronjob="report"} 50000x180
    kube_cronjob_status_last_successful_time{namespace="shop", cronjob="report"} _x60 63600x120
    kube_job_owner{namespace="shop", job_name="report-1", owner_kind="CronJob", owner_name="report"} 1x180
    kube_job_created{namespace="shop", job_name="report-1"} 60000x180
    kube_job_failed{namespace="shop", job_name="report-1", condition="true"} _x5 1x175
    kube_job_owner{namespace="shop", job_name="report-2", owner_kind="CronJob", owner_name="report"} _x30 1x150
    kube_job_created{namespace="shop", job_name="report-2"} _x30 61800x150
    kube_job_failed{namespace="shop", job_name="report-2", condition="true"} _x35 1x145
  fires: ['CronJobFailing{cronjob="report", namespace="shop"} 5-62']
- name: a failed Job is deleted at once, and the next run succeeds after two hours
  series: |
    kube_cronjob_created{namespace="shop", cronjob="report"} 50000x180
    kube_cronjob_status_last_successful_time{namespace="shop", cronjob="report"} 55000x149 69000x30
    kube_job_owner{namespace="shop", job_name="report-1", owner_kind="CronJob", owner_name="report"} 1x5
    kube_job_created{namespace="shop", job_name="report-1"} 60000x5
    kube_job_failed{namespace="shop", job_name="report-1", condition="true"} _x5 1
    kube_job_owner{namespace="shop", job_name="report-2", owner_kind="CronJob", owner_name="report"} _x30 1x150
    kube_job_created{namespace="shop", job_name="report-2"} _x30 61800x150
    kube_job_status_completion_time{namespace="shop", job_name="report-2"} _x150 69000x30
  fires: ['CronJobFailing{cronjob="report", namespace="shop"} 5-152']
- name: all Jobs are deleted before the controller sees them end, and the second fails
  series: |
    kube_cronjob_created{namespace="shop", cronjob="report"} 50000x180
    kube_job_owner{namespace="shop", job_name="report-1", owner_kind="CronJob", owner_name="report"} 1x1
    kube_job_created{namespace="shop", job_name="report-1"} 60000x1
    kube_job_status_completion_time{namespace="shop", job_name="report-1"} _x1 60060
    kube_job_owner{namespace="shop", job_name="report-2", owner_kind="CronJob", owner_name="report"} _x10 1x1
    kube_job_created{namespace="shop", job_name="report-2"} _x10 60600x1
    kube_job_failed{namespace="shop", job_name="report-2", condition="true"} _x11 1
    kube_job_owner{namespace="shop", job_name="report-3", owner_kind="CronJob", owner_name="report"} _x20 1x1
    kube_job_created{namespace="shop", job_name="report-3"} _x20 61200x1
    kube_job_status_completion_time{namespace="shop", job_name="report-3"} _x21 61260
    kube_cronjob_spec_failed_job_history_limit{namespace="shop", cronjob="report"} 0x180
    kube_cronjob_status_last_schedule_time{namespace="shop", cronjob="report"} 60000x9 60600x9 61200x160
    kube_cronjob_status_active{namespace="shop", cronjob="report"} 0x180
  fires: ['CronJobFailing{cronjob="report", namespace="shop"} 11-23']
- name: runs overlap, and one fails that began before the last success
  series: |
    kube_cronjob_created{namespace="shop", cronjob="report"} 50000x180
    kube_cronjob_status_last_successful_time{namespace="shop", cronjob="report"} _x15 60900x19 62100x145
    kube_job_owner{namespace="shop", job_name="report-1", owner_kind="CronJob", owner_name="report"} 1x180
    kube_job_created{namespace="shop", job_name="report-1"} 60000x180
    kube_job_status_completion_time{namespace="shop", job_name="report-1"} _x15 60900x165
    kube_job_owner{namespace="shop", job_name="report-2", owner_kind="CronJob", owner_name="report"} _x10 1x15
    kube_job_created{namespace="shop", job_name="report-2"} _x10 60600x15
    kube_job_failed{namespace="shop", job_name="report-2", condition="true"} _x25 1
    kube_job_owner{namespace="shop", job_name="report-3", owner_kind="CronJob", owner_name="report"} _x20 1x160
    kube_job_created{namespace="shop", job_name="report-3"} _x20 61200x160
    kube_job_status_completion_time{namespace="shop", job_name="report-3"} _x35 62100x145
  fires: ['CronJobFailing{cronjob="report", namespace="shop"} 25-37']
- name: a manual run fails, and only the controller sees the next success
  series: |
    kube_cronjob_created{namespace="shop", cronjob="report"} 50000x180
    kube_cronjob_status_last_successful_time{namespace="shop", cronjob="report"} _ 60060x58 63600x120
    kube_job_owner{namespace="shop", job_name="report-1", owner_kind="CronJob", owner_name="report"} 1x180
    kube_job_created{namespace="shop", job_name="report-1"} 60000x180
    kube_job_status_completion_time{namespace="shop", job_name="report-1"} _x1 60060x179
    kube_job_owner{namespace="shop", job_name="by-hand", owner_kind="CronJob", owner_name="report"} _x10 1x170
    kube_job_created{namespace="shop", job_name="by-hand"} _x10 60600x170
    kube_job_failed{namespace="shop", job_name="by-hand", condition="true"} _x15 1x165
  fires: ['CronJobFailing{cronjob="report", namespace="shop"} 15-62']
- name: a slow run succeeds after a later one has failed and a third has succeeded
  series: |
    kube_cronjob_created{namespace="shop", cronjob="report"} 50000x180
    kube_cronjob_status_last_successful_time{namespace="shop", cronjob="report"} _x25 61500x34 63600x120
    kube_job_created{namespace="shop", job_name="report-1"} 60000x180
    kube_job_status_completion_time{namespace="shop", job_name="report-1"} _x60 63600x120
    kube_job_owner{namespace="shop", job_name="report-2", owner_kind="CronJob", owner_name="report"} _x10 1x170
    kube_job_created{namespace="shop", job_name="report-2"} _x10 60600x170
    kube_job_failed{namespace="shop", job_name="report-2", condition="true"} _x15 1x165
    kube_job_created{namespace="shop", job_name="report-3"} _x20 61200x160
    kube_job_status_completion_time{namespace="shop", job_name="report-3"} _x25 61500x155
  fires: ['CronJobFailing{cronjob="report", namespace="shop"} 15-27']
- name: a failed run is created again under its name, and succeeds
  series: |
    kube_cronjob_created{namespace="shop", cronjob="report"} 50000x180
    kube_job_owner{namespace="shop", job_name="report-1", owner_kind="CronJob", owner_name="report"} 1x180
    kube_job_created{namespace="shop", job_name="report-1"} 60000x19 61200x160
    kube_job_failed{namespace="shop", job_name="report-1", condition="true"} _x5 1x14
    kube_job_status_completion_time{namespace="shop", job_name="report-1"} _x30 61800x150
  fires: ['CronJobFailing{cronjob="report", namespace="shop"} 5-32']
- name: a CronJob is suspended after a failure
  series: |
    kube_cronjob_created{namespace="shop", cronjob="report"} 50000x180
    kube_job_owner{namespace="shop", job_name="report-1", owner_kind="CronJob", owner_name="report"} 1x180
    kube_job_created{namespace="shop", job_name="report-1"} 60000x180
    kube_job_failed{namespace="shop", job_name="report-1", condition="true"} _x5 1x175
    kube_cronjob_spec_suspend{namespace="shop", cronjob="report"} 0x59 1x120
  fires: ['CronJobFailing{cronjob="report", namespace="shop"} 5-62']
- name: an autoscaler lacks its metric for 3 minutes, and later for 30
  series: |
    kube_horizontalpodautoscaler_info{$h, scaletargetref_kind="Deployment", scaletargetref_name="api"} 1x180
    kube_horizontalpodautoscaler_status_current_replicas{$h} 2x180
    kube_horizontalpodautoscaler_status_condition{$h, condition="ScalingActive", status="false"} 0x9 1x2 0x46 1x29 0x90
  fires: ['AutoscalerFailing{horizontalpodautoscaler="web", namespace="shop", workload="api", workload_kind="Deployment"} 65-95']
- name: an autoscaler lacks its metric, and then cannot scale
  series: |
    kube_horizontalpodautoscaler_info{$h, scaletargetref_kind="Deployment", scaletargetref_name="api"} 1x180
    kube_horizontalpodautoscaler_status_current_replicas{$h} 2x180
    kube_horizontalpodautoscaler_status_condition{$h, condition="ScalingActive", status="false"} 0x59 1x2 0x117
    kube_horizontalpodautoscaler_status_condition{$h, condition="AbleToScale", status="false"} 0x62 1x117
  fires: ['AutoscalerFailing{horizontalpodautoscaler="web", namespace="shop", workload="api", workload_kind="Deployment"} 65-']
- name: the workload of an autoscaler is scaled to zero
  series: |
    kube_horizontalpodautoscaler_info{$h, scaletargetref_kind="Deployment", scaletargetref_name="api"} 1x180
    kube_horizontalpodautoscaler_spec_min_replicas{$h} 1x180
    kube_horizontalpodautoscaler_status_current_replicas{$h} 0x180
    kube_horizontalpodautoscaler_status_condition{$h, condition="ScalingActive", status="false"} 1x180
- name: an autoscaler is pinned to one size
  series: |
    kube_horizontalpodautoscaler_info{$h, scaletargetref_kind="Deployment", scaletargetref_name="api"} 1x180
    kube_horizontalpodautoscaler_spec_min_replicas{namespace="shop", horizontalpodautoscaler="web"} 9x180
    kube_horizontalpodautoscaler_spec_max_replicas{namespace="shop", horizontalpodautoscaler="web"} 9x180
    kube_horizontalpodautoscaler_status_desired_replicas{namespace="shop", horizontalpodautoscaler="web"} 9x180
    kube_horizontalpodautoscaler_status_condition{namespace="shop", horizontalpodautoscaler="web", condition="ScalingLimited", status="true"} 1x180
- name: an autoscaler is limited by its minimum, then content at its maximum, then limited by it
  series: |
    kube_horizontalpodautoscaler_info{$h, scaletargetref_kind="Deployment", scaletargetref_name="api"} 1x180
    kube_horizontalpodautoscaler_spec_min_replicas{namespace="shop", horizontalpodautoscaler="web"} 2x180
    kube_horizontalpodautoscaler_spec_max_replicas{namespace="shop", horizontalpodautoscaler="web"} 9x180
    kube_horizontalpodautoscaler_status_desired_replicas{namespace="shop", horizontalpodautoscaler="web"} 2x59 9x120
    kube_horizontalpodautoscaler_status_condition{namespace="shop", horizontalpodautoscaler="web", condition="ScalingLimited", status="true"} 1x59 0x59 1x60
  fires: ['AutoscalerAtMaximum{horizontalpodautoscaler="web", namespace="shop", workload="api", workload_kind="Deployment"} 135-']
- name: quotas that are used up, zero, and for other objects
  series: |
    kube_resourcequota{namespace="shop", resourcequota="q", resource="requests.cpu", type="hard"} 10x180
    kube_resourcequota{namespace="shop", resourcequota="q", resource="requests.cpu", type="used"} 9x59 10x120
    kube_resourcequota{namespace="shop", resourcequota="q", resource="requests.storage", type="hard"} 0x180
    kube_resourcequota{namespace="shop", resourcequota="q", resource="requests.storage", type="used"} 1x180
    kube_resourcequota{namespace="shop", resourcequota="q", resource="services.loadbalancers", type="hard"} 1x180
    kube_resourcequota{namespace="shop", resourcequota="q", resource="services.loadbalancers", type="used"} 1x180
  fires: ['QuotaAlmostUsed{namespace="shop", resource="requests.cpu", resourcequota="q"} 75-']

- name: a dead node is one alert
  series: |
    kube_node_created{node="n1"} 59900x180
    kube_node_status_condition{node="n1", condition="Ready", status="true"} 0x59 1x120
    kube_node_status_condition{node="n1", condition="Ready", status="unknown"} 1x57 0x122
    kube_node_status_condition{node="n1", condition="Ready", status="false"} 0x57 1x1 0x120
    kube_node_status_condition{node="n1", condition="MemoryPressure", status="unknown"} 1x57
    up{node="n1", job="kubelet", metrics_path="/metrics"} 0x59 1x120
    kube_pod_container_status_waiting_reason{$c, reason="ContainerCreating"} 1x59
    kube_pod_deletion_timestamp{$p} _x5 60300x54
    kube_deployment_spec_replicas{namespace="shop", deployment="web"} 2x180
    kube_deployment_status_replicas_available{namespace="shop", deployment="web"} 1x6 2x173
    kube_daemonset_status_desired_number_scheduled{namespace="shop", daemonset="log"} 3x180
    kube_daemonset_status_updated_number_scheduled{namespace="shop", daemonset="log"} 3x180
    kube_daemonset_status_number_unavailable{namespace="shop", daemonset="log"} 1x60 0x119
    kube_pod_info{namespace="shop", pod="log-1", node="n1", created_by_kind="DaemonSet", created_by_name="log"} 1x180
    kube_pod_status_ready{namespace="shop", pod="log-1", condition="true"} 0x60 1x119
  fires: ['NodeNotReady{node="n1"} 2-62']
- name: one node is drained and rebooted, and an autoscaler removes another
  series: |
    kube_node_spec_unschedulable{node="n1"} 1x29 0x150
    kube_node_status_condition{node="n1", condition="Ready", status="unknown"} 0x4 1x14 0x160
    kube_node_spec_taint{node="n2", key="ToBeDeletedByClusterAutoscaler"} 1x19
    kube_node_status_condition{node="n2", condition="Ready", status="unknown"} 0x4 1x14
- name: a spot node is taken back, and one that was only at risk dies
  series: |
    kube_node_spec_taint{node="n1", key="aws-node-termination-handler/spot-itn"} 1x19
    kube_node_status_condition{node="n1", condition="Ready", status="unknown"} 0x4 1x14
    kube_node_spec_taint{node="n2", key="aws-node-termination-handler/rebalance-recommendation"} 1x19
    kube_node_status_condition{node="n2", condition="Ready", status="unknown"} 0x4 1x14
  fires: ['NodeNotReady{node="n2"} 7-22']
- name: a cordoned node is under pressure
  series: |
    kube_node_spec_unschedulable{node="n1"} 1x180
    kube_node_status_condition{node="n1", condition="DiskPressure", status="true"} 1x180
- name: disk pressure comes and goes
  series: |
    kube_node_status_condition{node="n1", condition="DiskPressure", status="true"} 1x4 0x4 1x4 0x165
    kube_node_status_condition{node="n1", condition="MemoryPressure", status="true"} 0x180
    kube_node_status_condition{node="n1", condition="MemoryPressure", status="false"} 1x180
  fires: ['NodeUnderPressure{condition="DiskPressure", node="n1"} 2-25']
- name: one node is saturated, and another is busy
  series: |
    node_memory_MemTotal_bytes{node="n1"} 100x180
    node_memory_MemAvailable_bytes{node="n1"} 3x180
    machine_cpu_cores{node="n1"} 4x180
    node_cpu_usage_seconds_total{node="n1"} 0+238x180
    node_memory_MemTotal_bytes{node="n2"} 100x180
    node_memory_MemAvailable_bytes{node="n2"} 10x180
    machine_cpu_cores{node="n2"} 4x180
    node_cpu_usage_seconds_total{node="n2"} 0+215x180
  fires: ['NodeCPUSaturated{node="n1"} 35-', 'NodeMemorySaturated{node="n1"} 15-']
- name: one certificate expires, and the others do not
  series: |
    kubelet_certificate_manager_client_ttl_seconds{node="n1"} 3e6x180
    kubelet_certificate_manager_server_ttl_seconds{node="n1"} 86400-60x180
    kubelet_certificate_manager_server_ttl_seconds{node="n2"} Inf Inf
    kubelet_certificate_manager_client_ttl_seconds{node="n2"} 3e6x180
  fires: ['KubeletCertificateExpiring{node="n1"} 15-']

- name: a volume fills steadily
  series: |
    kubelet_volume_stats_capacity_bytes{$v} 1000x180
    kubelet_volume_stats_available_bytes{$v} 300-2x149 2x30
    kubelet_volume_stats_inodes{$v} 1000x180
    kubelet_volume_stats_inodes_free{$v} 300-2x149 2x30
    kube_pod_spec_volumes_persistentvolumeclaims_readonly{$p, persistentvolumeclaim="data"} 0x180
  fires:
  - 'VolumeAlmostFull{namespace="shop", node="n1", persistentvolumeclaim="data"} 131-'
  - 'VolumeAlmostOutOfInodes{namespace="shop", node="n1", persistentvolumeclaim="data"} 131-'
  - 'VolumeFillingUp{namespace="shop", node="n1", persistentvolumeclaim="data"} 61-'
  - 'VolumeRunningOutOfInodes{namespace="shop", node="n1", persistentvolumeclaim="data"} 61-'
- name: a new volume is loaded in 20 minutes
  series: |
    kubelet_volume_stats_capacity_bytes{$v} 1000x180
    kubelet_volume_stats_available_bytes{$v} 1000-40x20 200x159
    kubelet_volume_stats_inodes{$v} 1000x180
    kubelet_volume_stats_inodes_free{$v} 1000-40x20 200x159
- name: a full volume is read-only, and has no inodes
  series: |
    kubelet_volume_stats_capacity_bytes{$v} 1000x180
    kubelet_volume_stats_available_bytes{$v} 0x180
    kubelet_volume_stats_inodes{$v} 0x180
    kubelet_volume_stats_inodes_free{$v} 0x180
    kube_pod_spec_volumes_persistentvolumeclaims_readonly{$p, persistentvolumeclaim="data"} 1x180
- name: a raw block volume
  series: |
    kubelet_volume_stats_capacity_bytes{$v} 1000x180
    kubelet_volume_stats_available_bytes{$v} 0x180
    kubelet_volume_stats_used_bytes{$v} 0x180
- name: a volume and a node's file system have no limit of inodes
  series: |
    kubelet_volume_stats_inodes{$v} 1000+5x180
    kubelet_volume_stats_inodes_free{$v} 0x180
    node_filesystem_files{node="n1", mountpoint="/mnt", fstype="ceph"} 1000+5x180
    node_filesystem_files_free{node="n1", mountpoint="/mnt", fstype="ceph"} 0x180
- name: a volume suddenly runs out of inodes, and then moves to another node
  series: |
    kubelet_volume_stats_inodes{$v} 1000x59
    kubelet_volume_stats_inodes_free{$v} 900x9 0x49
    kubelet_volume_stats_inodes{namespace="shop", persistentvolumeclaim="data", node="n2"} _x60 1000x120
    kubelet_volume_stats_inodes_free{namespace="shop", persistentvolumeclaim="data", node="n2"} _x60 0x120
  fires:
  - 'VolumeAlmostOutOfInodes{namespace="shop", node="n1", persistentvolumeclaim="data"} 15-70'
  - 'VolumeAlmostOutOfInodes{namespace="shop", node="n2", persistentvolumeclaim="data"} 65-'
- name: an ext4 file system ran out of inodes days ago, and one of another type does so now
  series: |
    node_filesystem_files{$fs} 1000x180
    node_filesystem_files_free{$fs} 0x59 900x120
    node_filesystem_files{node="n1", mountpoint="/mnt", fstype="f2fs"} 1000x180
    node_filesystem_files_free{node="n1", mountpoint="/mnt", fstype="f2fs"} 900x9 0x170
  fires:
  - 'NodeDiskAlmostOutOfInodes{mountpoint="/", node="n1"} 5-70'
  - 'NodeDiskAlmostOutOfInodes{mountpoint="/mnt", node="n1"} 15-'
- name: a claim that can only be read fills
  series: |
    kubelet_volume_stats_capacity_bytes{$v} 1000x180
    kubelet_volume_stats_available_bytes{$v} 300-2x149 2x30
    kubelet_volume_stats_inodes{$v} 1000x180
    kubelet_volume_stats_inodes_free{$v} 300-2x149 2x30
    kube_persistentvolumeclaim_access_mode{namespace="shop", persistentvolumeclaim="data", access_mode="ReadOnlyMany"} 1x180
- name: a full claim can also be written, and is later excluded by a label
  series: |
    kubelet_volume_stats_capacity_bytes{$v} 1000x180
    kubelet_volume_stats_available_bytes{$v} 0x180
    kube_persistentvolumeclaim_access_mode{namespace="shop", persistentvolumeclaim="data", access_mode="ReadOnlyMany"} 1x180
    kube_persistentvolumeclaim_access_mode{namespace="shop", persistentvolumeclaim="data", access_mode="ReadWriteOnce"} 1x180
    kube_persistentvolumeclaim_labels{namespace="shop", persistentvolumeclaim="data", label_excluded_from_alerts="true"} _x60 1x120
  fires: ['VolumeAlmostFull{namespace="shop", node="n1", persistentvolumeclaim="data"} 5-70']
- name: a read-only mount of a node fills
  series: |
    node_filesystem_size_bytes{$fs} 1000x180
    node_filesystem_avail_bytes{$fs} 200-1x180
    node_filesystem_files{$fs} 1000x180
    node_filesystem_files_free{$fs} 200-1x180
    node_filesystem_readonly{$fs} 1x180
- name: a node's disk fills steadily
  series: |
    node_filesystem_size_bytes{$fs} 1000x180
    node_filesystem_avail_bytes{$fs} 200-1x180
    node_filesystem_files{$fs} 1000x180
    node_filesystem_files_free{$fs} 200-1x180
  fires:
  - 'NodeDiskAlmostFull{mountpoint="/", node="n1"} 106-'
  - 'NodeDiskAlmostOutOfInodes{mountpoint="/", node="n1"} 156-'
  - 'NodeDiskFillingUp{mountpoint="/", node="n1"} 61-'
  - 'NodeDiskRunningOutOfInodes{mountpoint="/", node="n1"} 61-'
- name: a node pulls images, and has a full snap
  series: |
    node_filesystem_size_bytes{$fs} 1000x180
    node_filesystem_avail_bytes{$fs} 900-70x10 200x169
    node_filesystem_files{$fs} 1000x180
    node_filesystem_files_free{$fs} 900-70x10 200x169
    node_filesystem_size_bytes{node="n1", mountpoint="/snap/core", fstype="squashfs"} 1000x180
    node_filesystem_avail_bytes{node="n1", mountpoint="/snap/core", fstype="squashfs"} 0x180
    node_filesystem_files{node="n1", mountpoint="/snap/core", fstype="squashfs"} 1000x180
    node_filesystem_files_free{node="n1", mountpoint="/snap/core", fstype="squashfs"} 0x180

- name: two ready nodes have no samples
  series: |
    up{node="n1", job="kubelet", metrics_path="/metrics"} 0x59 1x120
    up{node="n2", job="kubelet", metrics_path="/metrics"} 0x29 1x150
    kube_node_status_condition{node="n1", condition="Ready", status="true"} 1x180
    kube_node_status_condition{node="n2", condition="Ready", status="true"} 1x180
  fires: ['RollcallNodesMissing{} 10-65']
- name: the API server is down for ten minutes, one aggregator is then cut off, and a watch fails later
  series: |
    rollcall_apiserver_down 1x9 0x170
    rollcall_aggregator_cut_off{aggregator="a"} _x20 1x9
    rollcall_watch_failing{resource="pods"} _x40 1x9
  fires:
  - 'APIServerDown{} 2-11'
  - 'RollcallAggregatorCutOff{aggregator="a"} 22-31'
  - 'RollcallWatchFailing{resource="pods"} 42-55'
- name: the checks of what runs find each of their problems for ten minutes
  series: |
    rollcall_check_failing{check="api_server_flapping"} _x9 1x9
    rollcall_check_failing{check="writes_refused"} _x9 1x9
    rollcall_check_failing{check="controllers_stalled"} _x9 1x9
    rollcall_check_failing{check="scheduler_stalled"} _x9 1x9
    rollcall_check_failing{check="node_flapping", node="n1"} _x9 1x9
    rollcall_check_failing{check="pods_refused", namespace="shop", workload_kind="Rollout", workload="web"} _x9 1x9
    rollcall_check_failing{check="cronjob_overdue", namespace="shop", workload_kind="CronJob", workload="backup"} _x9 1x9
  fires:
  - 'APIServerFlapping{} 9-24'
  - 'APIServerRefusesWrites{} 9-21'
  - 'ControllersStalled{} 9-21'
  - 'CronJobOverdue{namespace="shop", workload="backup", workload_kind="CronJob"} 9-21'
  - 'NodeFlapping{node="n1"} 9-24'
  - 'PodsRefused{namespace="shop", workload="web", workload_kind="Rollout"} 9-21'
  - 'SchedulerStalled{} 9-21'
- name: a database has no ready pod, and a StatefulSet has one although its status says otherwise
  series: |
    rollcall_workload_down{namespace="shop", workload_kind="Cluster", workload="db"} _x9 1x9
    rollcall_workload_down{namespace="shop", workload_kind="StatefulSet", workload="cart"} 0x9
    kube_statefulset_replicas{namespace="shop", statefulset="cart"} 1x9
    kube_statefulset_status_replicas_ready{namespace="shop", statefulset="cart"} 0x8 1
  fires: ['WorkloadDown{namespace="shop", workload="db", workload_kind="Cluster"} 11-20']
- name: the API server restarts
  series: |
    rollcall_apiserver_down 0 1x1 0x177
- name: Rollcall fails for an hour
  series: |
    rollcall_history_lost_seconds{node="n1"} 900x59
    rollcall_retention_need_ratio{limit="series"} 2x59
    rollcall_sink_failing{sink="sql"} 1x59 0x120
    rollcall_export_delay_seconds 60+60x59 60x120
    rollcall_remote_write_late_nodes{sink="remote-write"} 2x59 0x120
    rollcall_rules_failing 2x59 0x120
    rollcall_rule_sources_failing 1x59 0x120
    rollcall_rules_not_evaluated{namespace="shop", kind="PrometheusRule", name="web"} 1x29 2x29
    rollcall_notifications_failing{receiver="slack"} 1x59 0x120
    rollcall_notifications_failing{receiver="alertmanager-1-silences"} 1x59 0x120
  fires:
  - 'RollcallHistoryLost{} 10-65'
  - 'RollcallRetentionAtRisk{limit="series"} 15-90'
  - 'RollcallSinkFailing{sink="sql"} 15-65'
  - 'RollcallExportBehind{} 25-65'
  - 'RollcallExportBehind{sink="remote-write"} 15-65'
  - 'RollcallRulesFailing{} 15-65'
  - 'RollcallRulesNotLoaded{} 15-60'
  - 'RollcallRulesNotEvaluated{kind="PrometheusRule", name="web", namespace="shop"} 15-65'
  - 'RollcallNotificationsFailing{receiver="slack"} 10-65'
  - 'RollcallSilencesFailing{receiver="alertmanager-1-silences"} 10-65'
- name: the CA of an earlier release is replaced soon, and the user's certificate is overdue and then missing
  series: |
    rollcall_certificate_deadline_timestamp_seconds{certificate="ca"} 63600x59
    rollcall_certificate_deadline_timestamp_seconds{certificate="user"} 90000x59
    rollcall_certificate_unusable 0x59 1x59 0x60
  fires:
  - 'RollcallTrustExpiring{certificate="ca"} 15-65'
  - 'RollcallCertificateExpiring{} 5-65'
  - 'RollcallCertificateUnusable{} 75-125'
- name: cert-manager takes a few minutes to issue and to renew a certificate
  series: |
    rollcall_certificate_unusable 1x5 0x174
    rollcall_certificate_deadline_timestamp_seconds{certificate="user"} _x60 90000x2
- name: Rollcall fails briefly, and a departed node takes its last seconds with it
  series: |
    up{node="n1", job="kubelet", metrics_path="/metrics"} 0x3 1x176
    kube_node_status_condition{node="n1", condition="Ready", status="true"} 1x180
    rollcall_history_lost_seconds{node="n2"} 30x59
    rollcall_retention_need_ratio{limit="series"} 1x3
    rollcall_sink_failing{sink="sql"} 1x3 0x176
    rollcall_rules_failing 1x3 0x176
    rollcall_rule_sources_failing 1x3 0x176
    rollcall_notifications_failing{receiver="slack"} 1x3 0x176
