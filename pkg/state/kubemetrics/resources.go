package kubemetrics

import (
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	conditionLabels = "condition status"
	conditionHelp   = "1 for the status that a condition has, 0 for the others."
	phaseHelp       = "1 for the object's phase, 0 for the others."
)

// namespaced returns the subject of a kind whose metrics and label have the kind's name.
func namespaced(kind state.Kind) subject {
	name := strings.ToLower(string(kind))
	return subject{kind, "kube_" + name, identity{namespace: namespaceLabel, name: name}}
}

func (s subject) generation() *Family {
	return s.sampled("_metadata_generation", "", "Generation of the object's specification.")
}

func (s subject) observed() *Family {
	return s.sampled("_status_observed_generation", "", "Generation that the object's controller has processed.")
}

// podOwner is like owner for a kind that controls pods.
func (s subject) podOwner() *Family {
	f := s.owner()
	f.FromPods = true
	return f
}

// workloadFamilies returns the families of the controllers of pods.
func workloadFamilies() []*Family {
	deployment, replicaSet := namespaced(state.KindDeployment), namespaced(state.KindReplicaSet)
	statefulSet, daemonSet := namespaced(state.KindStatefulSet), namespaced(state.KindDaemonSet)
	job, cronJob := namespaced(state.KindJob), namespaced(state.KindCronJob)
	job.identity.name = "job_name" // Prometheus uses the label job.
	return []*Family{
		deployment.created(), deployment.deleting(), deployment.labels(), deployment.generation(), deployment.observed(),
		deployment.family("_owner", "owner_kind owner_name", "1, with the object's controller if it has one.", func(e *emitter, o *state.Object) {
			e.add(1, "owner_kind", string(controller(o).Kind), "owner_name", controller(o).Name)
		}),
		deployment.sampled("_spec_replicas", "", "Desired pods."),
		deployment.sampled("_spec_paused", "", "1 if rollouts are paused, otherwise 0."),
		deployment.sampled("_spec_strategy_rollingupdate_max_surge", "", "Additional pods that a rollout may create."),
		deployment.sampled("_spec_strategy_rollingupdate_max_unavailable", "", "Pods that may be unavailable during a rollout."),
		deployment.sampled("_status_condition", conditionLabels+" reason", conditionHelp),
		deployment.sampled("_status_replicas", "", "Pods that are not terminating."),
		deployment.sampled("_status_replicas_available", "", "Available pods."),
		deployment.sampled("_status_replicas_ready", "", "Ready pods."),
		deployment.sampled("_status_replicas_unavailable", "", "Desired pods that are not available."),
		deployment.sampled("_status_replicas_updated", "", "Pods with the current template."),
		deployment.sampled("_status_terminating_replicas", "", "Terminating pods."),

		replicaSet.created(), replicaSet.labels(), replicaSet.podOwner(), replicaSet.generation(), replicaSet.observed(),
		replicaSet.sampled("_spec_replicas", "", "Desired pods."),
		replicaSet.sampled("_status_replicas", "", "Pods that are not terminating."),
		replicaSet.sampled("_status_fully_labeled_replicas", "", "Pods that have all labels of the template."),
		replicaSet.sampled("_status_ready_replicas", "", "Ready pods."),
		replicaSet.sampled("_status_terminating_replicas", "", "Terminating pods."),

		statefulSet.created(), statefulSet.deleting(), statefulSet.labels(), statefulSet.generation(), statefulSet.observed(),
		statefulSet.sampled("_replicas", "", "Desired pods."),
		statefulSet.sampled("_ordinals_start", "", "Ordinal of the first pod, if it is set."),
		statefulSet.sampled("_persistentvolumeclaim_retention_policy", "when_deleted when_scaled", "1, with what happens to the claims of removed pods."),
		statefulSet.sampled("_status_current_revision", "revision", "1, with the revision that a rollout replaces."),
		statefulSet.sampled("_status_update_revision", "revision", "1, with the revision that a rollout creates."),
		statefulSet.sampled("_status_replicas", "", "Existing pods."),
		statefulSet.sampled("_status_replicas_available", "", "Available pods."),
		statefulSet.sampled("_status_replicas_current", "", "Pods of the current revision."),
		statefulSet.sampled("_status_replicas_ready", "", "Ready pods."),
		statefulSet.sampled("_status_replicas_updated", "", "Pods of the update revision."),

		daemonSet.created(), daemonSet.deleting(), daemonSet.labels(), daemonSet.generation(), daemonSet.observed(),
		daemonSet.sampled("_status_desired_number_scheduled", "", "Nodes that should have a pod."),
		daemonSet.sampled("_status_current_number_scheduled", "", "Nodes that should have a pod, and have one."),
		daemonSet.sampled("_status_updated_number_scheduled", "", "Nodes whose pod has the current template."),
		daemonSet.sampled("_status_number_available", "", "Nodes whose pod is available."),
		daemonSet.sampled("_status_number_unavailable", "", "Nodes that lack an available pod."),
		daemonSet.sampled("_status_number_misscheduled", "", "Nodes that have a pod, but should not."),
		daemonSet.sampled("_status_number_ready", "", "Nodes whose pod is ready."),

		job.created(), job.labels(), job.podOwner(),
		job.family("_info", "", "1 for each Job.", func(e *emitter, _ *state.Object) { e.add(1) }),
		job.sampled("_complete", "condition", "1 for the status of the condition Complete, 0 for the others."),
		job.sampled("_failed", "condition", "1 for the status of the condition Failed, 0 for the others."),
		job.sampled("_spec_active_deadline_seconds", "", "Time limit of the Job."),
		job.sampled("_spec_completions", "", "Pods that must succeed."),
		job.sampled("_spec_parallelism", "", "Pods that may run at once."),
		job.sampled("_status_active", "", "Pending and running pods."),
		job.sampled("_status_ready", "", "Ready pods."),
		job.sampled("_status_succeeded", "", "Pods that have succeeded."),
		job.sampled("_status_failed", "reason", "Without a reason, the pods that have failed. With one, 1 if the Job failed for that reason."),
		job.sampled("_status_suspended", "", "1 if the Job is suspended, 0 if it was resumed."),
		job.sampled("_status_start_time", "", "When the Job started, in Unix seconds."),
		job.sampled("_status_completion_time", "", "When the Job succeeded, in Unix seconds."),

		cronJob.created(), cronJob.labels(),
		cronJob.sampled("_info", "schedule concurrency_policy timezone", "1, with the schedule."),
		cronJob.sampled("_next_schedule_time", "", "When the Job after the last one is due, in Unix seconds, unless the CronJob is suspended. The default time zone is UTC."),
		cronJob.sampled("_spec_suspend", "", "1 if the CronJob is suspended, otherwise 0."),
		cronJob.sampled("_spec_starting_deadline_seconds", "", "How late a Job may start."),
		cronJob.sampled("_spec_failed_job_history_limit", "", "Failed Jobs that are kept."),
		cronJob.sampled("_spec_successful_job_history_limit", "", "Successful Jobs that are kept."),
		cronJob.sampled("_status_active", "", "Running Jobs."),
		cronJob.sampled("_status_last_schedule_time", "", "When the last Job was due, in Unix seconds."),
		cronJob.sampled("_status_last_successful_time", "", "When a Job last succeeded, in Unix seconds."),
	}
}

// volumeLabels describe a PersistentVolume and its source.
const volumeLabels = `storageclass reclaim_policy csi_driver csi_volume_handle local_path local_fs host_path host_path_type nfs_server nfs_path
	iscsi_target_portal iscsi_iqn iscsi_lun iscsi_initiator_name fc_wwids fc_lun fc_target_wwns gce_persistent_disk_name ebs_volume_id azure_disk_name`

// resourceFamilies returns the families of the remaining kinds.
func resourceFamilies() []*Family {
	autoscaler, budget, quota, claim := namespaced(state.KindAutoscaler), namespaced(state.KindBudget), namespaced(state.KindQuota), namespaced(state.KindClaim)
	volume := subject{state.KindVolume, "kube_persistentvolume", identity{name: "persistentvolume"}}
	namespace := subject{state.KindNamespace, "kube_namespace", identity{name: namespaceLabel}}
	return []*Family{
		autoscaler.created(), autoscaler.deleting(), autoscaler.labels(), autoscaler.generation(),
		autoscaler.sampled("_info", "scaletargetref_api_version scaletargetref_kind scaletargetref_name", "1, with the object that is scaled."),
		autoscaler.sampled("_spec_max_replicas", "", "Upper limit of pods."),
		autoscaler.sampled("_spec_min_replicas", "", "Lower limit of pods."),
		autoscaler.sampled("_spec_target_metric", "metric_name metric_target_type container", "Target value of a metric."),
		autoscaler.sampled("_status_condition", conditionLabels, conditionHelp),
		autoscaler.sampled("_status_current_replicas", "", "Pods at the autoscaler's last evaluation."),
		autoscaler.sampled("_status_desired_replicas", "", "Pods that the autoscaler has requested."),

		budget.created(), budget.deleting(), budget.labels(), budget.observed(),
		budget.sampled("_status_current_healthy", "", "Healthy pods."),
		budget.sampled("_status_desired_healthy", "", "Pods that must stay healthy."),
		budget.sampled("_status_expected_pods", "", "Pods that the budget covers."),
		budget.sampled("_status_pod_disruptions_allowed", "", "Pods that may be evicted now."),

		quota.created(), quota.labels(),
		quota.sampled("", "resource type", "Limit (type hard) or usage (type used) of a resource."),

		claim.created(), claim.deleting(), claim.labels(),
		claim.sampled("_info", "storageclass volumename volumemode", "1, with the claim's storage class and volume."),
		claim.sampled("_access_mode", "access_mode", "1 for each access mode."),
		claim.sampled("_resource_requests_storage_bytes", "", "Requested size."),
		claim.sampled("_status_condition", conditionLabels, conditionHelp),
		claim.sampled("_status_phase", "phase", phaseHelp),

		volume.created(), volume.deleting(), volume.labels(),
		volume.sampled("_info", volumeLabels, "1, with the volume's storage class and source."),
		volume.sampled("_access_mode", "access_mode", "1 for each access mode."),
		volume.sampled("_capacity_bytes", "", "Size of the volume."),
		volume.sampled("_claim_ref", "name claim_namespace", "1, with the claim that the volume is bound to."),
		volume.sampled("_status_phase", "phase", phaseHelp),
		volume.sampled("_volume_mode", "volumemode", "1, with the mode Filesystem or Block."),

		namespace.created(), namespace.labels(),
		namespace.sampled("_status_condition", conditionLabels, conditionHelp),
		namespace.sampled("_status_phase", "phase", phaseHelp),
	}
}
