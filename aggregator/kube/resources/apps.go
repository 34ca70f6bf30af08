package resources

import (
	"math"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// deploymentRevision is the annotation in which the controller counts a Deployment's rollouts. Scaling
// does not change it, and neither does a new template while the Deployment is paused.
const deploymentRevision = "deployment.kubernetes.io/revision"

// defaultProgressDeadline is the default of a Deployment's progressDeadlineSeconds.
const defaultProgressDeadline = 600

// deploymentReasons are the reasons of conditions that kube-state-metrics does not report as unknown.
var deploymentReasons = []string{
	"", "DeploymentPaused", "DeploymentResumed", "FoundNewReplicaSet", "MinimumReplicasAvailable", "MinimumReplicasUnavailable",
	"NewReplicaSetAvailable", "NewReplicaSetCreated", "ProgressDeadlineExceeded", "ReplicaSetCreateError", "ReplicaSetUpdated",
}

// ConvertDeployment converts a Deployment. Its revision is empty until the controller has processed it.
// A new template changes the images one version before the revision.
func ConvertDeployment(d *appsv1.Deployment) *state.Resource {
	var s samples
	s.add("kube_deployment_metadata_generation", float64(d.Generation))
	optional(&s, "kube_deployment_spec_replicas", d.Spec.Replicas)
	s.add("kube_deployment_spec_paused", number(d.Spec.Paused))
	if rolling := d.Spec.Strategy.RollingUpdate; rolling != nil && d.Spec.Replicas != nil {
		if n, err := intstr.GetScaledValueFromIntOrPercent(rolling.MaxSurge, int(*d.Spec.Replicas), true); err == nil {
			s.add("kube_deployment_spec_strategy_rollingupdate_max_surge", float64(n))
		}
		if n, err := intstr.GetScaledValueFromIntOrPercent(rolling.MaxUnavailable, int(*d.Spec.Replicas), false); err == nil {
			s.add("kube_deployment_spec_strategy_rollingupdate_max_unavailable", float64(n))
		}
	}
	s.add("kube_deployment_status_observed_generation", float64(d.Status.ObservedGeneration))
	s.count("kube_deployment_status_replicas", d.Status.Replicas)
	s.count("kube_deployment_status_replicas_available", d.Status.AvailableReplicas)
	s.count("kube_deployment_status_replicas_ready", d.Status.ReadyReplicas)
	s.count("kube_deployment_status_replicas_unavailable", d.Status.UnavailableReplicas)
	s.count("kube_deployment_status_replicas_updated", d.Status.UpdatedReplicas)
	optional(&s, "kube_deployment_status_terminating_replicas", d.Status.TerminatingReplicas)
	for _, c := range d.Status.Conditions {
		if !slices.Contains(deploymentReasons, c.Reason) {
			c.Reason = "unknown"
		}
		s.status("kube_deployment_status_condition", "status", c.Status, "condition", string(c.Type), "reason", c.Reason)
	}
	r := s.workload(d.Annotations[deploymentRevision], &d.Spec.Template)
	// The highest value turns the deadline off.
	if deadline := d.Spec.ProgressDeadlineSeconds; deadline != nil && *deadline > defaultProgressDeadline && *deadline < math.MaxInt32 {
		r.ProgressDeadline = *deadline
	}
	return r
}

// ConvertReplicaSet converts a ReplicaSet.
func ConvertReplicaSet(r *appsv1.ReplicaSet) *state.Resource {
	var s samples
	s.add("kube_replicaset_metadata_generation", float64(r.Generation))
	optional(&s, "kube_replicaset_spec_replicas", r.Spec.Replicas)
	s.add("kube_replicaset_status_observed_generation", float64(r.Status.ObservedGeneration))
	s.count("kube_replicaset_status_replicas", r.Status.Replicas)
	s.count("kube_replicaset_status_fully_labeled_replicas", r.Status.FullyLabeledReplicas)
	s.count("kube_replicaset_status_ready_replicas", r.Status.ReadyReplicas)
	optional(&s, "kube_replicaset_status_terminating_replicas", r.Status.TerminatingReplicas)
	return s.resource()
}

// ConvertStatefulSet converts a StatefulSet. Its revision behaves like that of a Deployment.
func ConvertStatefulSet(set *appsv1.StatefulSet) *state.Resource {
	var s samples
	s.add("kube_statefulset_metadata_generation", float64(set.Generation))
	optional(&s, "kube_statefulset_replicas", set.Spec.Replicas)
	if ordinals := set.Spec.Ordinals; ordinals != nil {
		s.count("kube_statefulset_ordinals_start", ordinals.Start)
	}
	if p := set.Spec.PersistentVolumeClaimRetentionPolicy; p != nil && (p.WhenDeleted != "" || p.WhenScaled != "") {
		s.add("kube_statefulset_persistentvolumeclaim_retention_policy", 1, "when_deleted", string(p.WhenDeleted), "when_scaled", string(p.WhenScaled))
	}
	s.add("kube_statefulset_status_observed_generation", float64(set.Status.ObservedGeneration))
	s.add("kube_statefulset_status_current_revision", 1, "revision", set.Status.CurrentRevision)
	s.add("kube_statefulset_status_update_revision", 1, "revision", set.Status.UpdateRevision)
	s.count("kube_statefulset_status_replicas", set.Status.Replicas)
	s.count("kube_statefulset_status_replicas_available", set.Status.AvailableReplicas)
	s.count("kube_statefulset_status_replicas_current", set.Status.CurrentReplicas)
	s.count("kube_statefulset_status_replicas_ready", set.Status.ReadyReplicas)
	s.count("kube_statefulset_status_replicas_updated", set.Status.UpdatedReplicas)
	return s.workload(set.Status.UpdateRevision, &set.Spec.Template)
}

// ConvertDaemonSet converts a DaemonSet. Its revision is the API server's count of changes to the
// template. A hash of the template would also change when an upgrade adds a default.
func ConvertDaemonSet(d *appsv1.DaemonSet) *state.Resource {
	var s samples
	s.add("kube_daemonset_metadata_generation", float64(d.Generation))
	s.add("kube_daemonset_status_observed_generation", float64(d.Status.ObservedGeneration))
	s.count("kube_daemonset_status_desired_number_scheduled", d.Status.DesiredNumberScheduled)
	s.count("kube_daemonset_status_current_number_scheduled", d.Status.CurrentNumberScheduled)
	s.count("kube_daemonset_status_updated_number_scheduled", d.Status.UpdatedNumberScheduled)
	s.count("kube_daemonset_status_number_available", d.Status.NumberAvailable)
	s.count("kube_daemonset_status_number_unavailable", d.Status.NumberUnavailable)
	s.count("kube_daemonset_status_number_misscheduled", d.Status.NumberMisscheduled)
	s.count("kube_daemonset_status_number_ready", d.Status.NumberReady)
	return s.workload(d.Annotations[appsv1.DeprecatedTemplateGeneration], &d.Spec.Template)
}
