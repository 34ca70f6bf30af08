package story

import (
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// An autoscaler is the HorizontalPodAutoscaler of a Deployment, and has its name. It wants the pods that the Deployment has.
type autoscaler struct {
	minimum, maximum int
	// metric is a resource if targetType is utilization.
	metric, targetType string
	target             float64
	// failed is the time from which it lacks its metric.
	failed int64
}

// addStuckAutoscaler adds a worker that has scaled up with its queue, until its autoscaler lost that metric.
func (s *Story) addStuckAutoscaler() {
	w := s.deploy(state.KindDeployment, "media", "encoder", []int{1},
		template{"encoder", "v1.8.3", size{0.05, 64 * mi}, size{0, 128 * mi}, steady(0.035, 50*mi)})
	w.scaleUp(s.Nodes[2], s.Now-48*minute)
	failed := s.Now - 33*minute
	w.autoscaler = &autoscaler{minimum: 1, maximum: 8, metric: "queue_length", targetType: "average", target: 30, failed: failed}
	var times []int64
	for at := failed; at < s.Now+horizon; at += 5 * minute {
		times = append(times, at)
	}
	s.warn(w.autoscalerRef(), "", "FailedGetExternalMetric", "unable to get external metric media/queue_length: no metrics returned from external metrics API", times...)
	s.report(w.pods[0], Incident{Name: "stuck_autoscaler", At: failed, From: failed, Summary: "The autoscaler of encoder cannot get its metric, so it stays at 2 pods."})
}

// scaleUp adds a replica.
func (w *workload) scaleUp(n *Node, at int64) {
	w.addPod(n, at)
	w.scaledUp = append(w.scaledUp, at)
}

// replicasAt returns the desired pods of a Deployment at t.
func (w *workload) replicasAt(t int64) float64 {
	n := w.replicas
	for _, at := range w.scaledUp {
		if at <= t {
			n++
		}
	}
	return float64(n)
}

func (w *workload) autoscalerRef() state.Ref {
	return state.Ref{Kind: state.KindAutoscaler, Namespace: w.Namespace, Name: w.Name, UID: uid(w.UID, "autoscaler")}
}

// autoscalerObject returns the state of the workload's autoscaler at t.
func (w *workload) autoscalerObject(t int64) *state.Object {
	const prefix = "kube_horizontalpodautoscaler_"
	a := w.autoscaler
	s := samples{
		{Metric: prefix + "info", Labels: state.Labels{{"scaletargetref_api_version", "apps/v1"}, {"scaletargetref_kind", string(w.Kind)}, {"scaletargetref_name", w.Name}}, Value: 1},
		{Metric: prefix + "spec_target_metric", Labels: state.Labels{{"metric_name", a.metric}, {"metric_target_type", a.targetType}}, Value: a.target},
	}
	s.add(1, prefix, "metadata_generation")
	s.add(float64(a.minimum), prefix, "spec_min_replicas")
	s.add(float64(a.maximum), prefix, "spec_max_replicas")
	s.add(w.replicasAt(t), prefix, "status_current_replicas", "status_desired_replicas")
	r := new(state.Resource)
	active := "true"
	if t >= a.failed {
		active = "false"
		r.Conditions = []state.Condition{{Type: "ScalingActive", Status: "False", Reason: "FailedGetExternalMetric", Since: a.failed}}
	}
	for _, c := range [][2]string{{"AbleToScale", "true"}, {"ScalingActive", active}, {"ScalingLimited", "false"}} {
		s = append(s, state.Sample{Metric: prefix + "status_condition", Labels: state.Labels{{"condition", c[0]}, {"status", c[1]}}, Value: 1})
	}
	r.Samples = s
	return &state.Object{Created: w.created, Resource: r}
}
