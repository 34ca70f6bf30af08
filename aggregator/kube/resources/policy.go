package resources

import (
	"maps"
	"slices"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxReason limits the reason of a condition, in bytes, as for an event. The API server does not.
const maxReason = 128

// ConvertAutoscaler converts a HorizontalPodAutoscaler. It omits the current values of the metrics, which
// would add a version at every evaluation.
func ConvertAutoscaler(a *autoscalingv2.HorizontalPodAutoscaler) *state.Resource {
	var s samples
	ref := a.Spec.ScaleTargetRef
	s.add("kube_horizontalpodautoscaler_info", 1, "scaletargetref_api_version", ref.APIVersion, "scaletargetref_kind", ref.Kind, "scaletargetref_name", ref.Name)
	s.add("kube_horizontalpodautoscaler_metadata_generation", float64(a.Generation))
	s.count("kube_horizontalpodautoscaler_spec_max_replicas", a.Spec.MaxReplicas)
	s.count("kube_horizontalpodautoscaler_spec_min_replicas", or(a.Spec.MinReplicas, 1))
	for _, m := range a.Spec.Metrics {
		switch {
		case m.Resource != nil:
			s.target(string(m.Resource.Name), "", m.Resource.Target)
		case m.ContainerResource != nil:
			s.target(string(m.ContainerResource.Name), m.ContainerResource.Container, m.ContainerResource.Target)
		case m.Pods != nil:
			s.target(m.Pods.Metric.Name, "", m.Pods.Target)
		case m.Object != nil:
			s.target(m.Object.Metric.Name, "", m.Object.Target)
		case m.External != nil:
			s.target(m.External.Metric.Name, "", m.External.Target)
		}
	}
	s.count("kube_horizontalpodautoscaler_status_current_replicas", a.Status.CurrentReplicas)
	s.count("kube_horizontalpodautoscaler_status_desired_replicas", a.Status.DesiredReplicas)
	for _, c := range a.Status.Conditions {
		s.status("kube_horizontalpodautoscaler_status_condition", "status", c.Status, "condition", string(c.Type))
	}
	r := s.resource()
	r.Conditions = troubles(a.Status.Conditions)
	return r
}

// troubles returns the conditions that report a fault or a limit. The reasons of the others change during normal scaling.
func troubles(conditions []autoscalingv2.HorizontalPodAutoscalerCondition) (all []state.Condition) {
	for _, c := range conditions {
		troubled := corev1.ConditionFalse
		if c.Type == autoscalingv2.ScalingLimited {
			troubled = corev1.ConditionTrue
		}
		if c.Status != troubled {
			continue
		}
		trouble := state.Condition{Type: string(c.Type), Status: string(c.Status), Reason: c.Reason, Since: max(0, c.LastTransitionTime.Unix())}
		if len(trouble.Reason) > maxReason {
			trouble.Reason = ""
		}
		// Each attempt sets the condition to true and back, so its time would add a version every 15 s.
		if c.Reason == "FailedUpdateScale" {
			trouble.Since = 0
		}
		all = append(all, trouble)
	}
	return slices.Clone(all)
}

// target adds an autoscaler's target for one metric.
func (s *samples) target(metric, container string, t autoscalingv2.MetricTarget) {
	add := func(kind string, value float64) {
		s.add("kube_horizontalpodautoscaler_spec_target_metric", value, "metric_name", metric, "metric_target_type", kind, "container", container)
	}
	if t.Value != nil {
		add("value", quantity(*t.Value))
	}
	if t.AverageValue != nil {
		add("average", quantity(*t.AverageValue))
	}
	if t.AverageUtilization != nil {
		add("utilization", float64(*t.AverageUtilization))
	}
}

// ConvertBudget converts a PodDisruptionBudget.
func ConvertBudget(b *policyv1.PodDisruptionBudget) *state.Resource {
	var s samples
	s.add("kube_poddisruptionbudget_status_observed_generation", float64(b.Status.ObservedGeneration))
	s.count("kube_poddisruptionbudget_status_current_healthy", b.Status.CurrentHealthy)
	s.count("kube_poddisruptionbudget_status_desired_healthy", b.Status.DesiredHealthy)
	s.count("kube_poddisruptionbudget_status_expected_pods", b.Status.ExpectedPods)
	s.count("kube_poddisruptionbudget_status_pod_disruptions_allowed", b.Status.DisruptionsAllowed)
	return s.resource()
}

// ConvertQuota converts a ResourceQuota.
func ConvertQuota(q *corev1.ResourceQuota) *state.Resource {
	var s samples
	add := func(kind string, list corev1.ResourceList) {
		for _, name := range slices.Sorted(maps.Keys(list)) {
			s.add("kube_resourcequota", quantity(list[name]), "resource", string(name), "type", kind)
		}
	}
	add("hard", q.Status.Hard)
	add("used", q.Status.Used)
	return s.resource()
}

// ConvertNamespace converts a Namespace.
func ConvertNamespace(n *corev1.Namespace) *state.Resource {
	var s samples
	s.phase("kube_namespace_status_phase", string(n.Status.Phase), "Active", "Terminating")
	for _, c := range n.Status.Conditions {
		s.status("kube_namespace_status_condition", "status", c.Status, "condition", string(c.Type))
	}
	return s.resource()
}
