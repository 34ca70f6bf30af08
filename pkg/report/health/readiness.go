// Package health judges the readiness of pods and workloads, and the troubles of autoscalers, from their recorded states.
// Several routes and the alerts share these judgements. The route /api/v1/health is in aggregator/report/health.
//
// The built-in alert WorkloadDown fires only for an overdue [Outage]. AutoscalerFailing and AutoscalerAtMaximum judge in PromQL.
package health

import (
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Readiness counts the ready pods of a workload. A single pod is a workload with one desired pod.
type Readiness struct {
	// Ready may exceed Desired during a rollout.
	Ready   int `json:"ready"`
	Desired int `json:"desired"`
	// DesiredUnknown is set if no object states the desired pods. Desired then counts the existing pods.
	DesiredUnknown bool `json:"desiredUnknown,omitempty"`
}

// Lacks reports whether fewer pods are ready than desired. r may be nil.
func (r *Readiness) Lacks() bool { return r != nil && r.Ready < r.Desired }

// String returns a phrase such as "0 of 2 ready" or, without a desired number, "2 ready, 1 not ready".
func (r *Readiness) String() string {
	switch {
	case !r.DesiredUnknown:
		return fmt.Sprintf("%d of %d ready", r.Ready, r.Desired)
	case r.Lacks():
		return fmt.Sprintf("%d ready, %d not ready", r.Ready, r.Desired-r.Ready)
	default:
		return fmt.Sprintf("%d ready", r.Ready)
	}
}

// metrics names the samples of a kind of workload. existing includes the additional pods of a rollout.
type metrics struct{ desired, ready, existing, generation, observed string }

func metricsOf(kind state.Kind) metrics {
	switch kind {
	case state.KindDeployment:
		return metrics{
			"kube_deployment_spec_replicas", "kube_deployment_status_replicas_ready",
			"kube_deployment_status_replicas", "kube_deployment_metadata_generation", "kube_deployment_status_observed_generation",
		}
	case state.KindStatefulSet:
		return metrics{
			"kube_statefulset_replicas", "kube_statefulset_status_replicas_ready",
			"kube_statefulset_status_replicas", "kube_statefulset_metadata_generation", "kube_statefulset_status_observed_generation",
		}
	case state.KindDaemonSet:
		return metrics{
			"kube_daemonset_status_desired_number_scheduled", "kube_daemonset_status_number_ready",
			"kube_daemonset_status_current_number_scheduled", "kube_daemonset_metadata_generation", "kube_daemonset_status_observed_generation",
		}
	default: // Only the versions of [CountedByPods] have these.
		return metrics{desired: "desired", ready: "ready"}
	}
}

// Kinds returns the kinds of workloads whose status has their readiness.
func Kinds() []state.Kind {
	return []state.Kind{state.KindDeployment, state.KindStatefulSet, state.KindDaemonSet}
}

// OfWorkload returns the readiness that a workload's controller reports, or nil if it reports none.
func OfWorkload(kind state.Kind, o *state.Object) *Readiness {
	names := metricsOf(kind)
	desired, hasDesired := o.Resource.Lookup(names.desired)
	ready, hasReady := o.Resource.Lookup(names.ready)
	if !hasDesired || !hasReady {
		return nil
	}
	return &Readiness{Ready: int(ready), Desired: int(desired)}
}

// Size returns the number of pods that a workload has or should have, whichever is higher. It is 0 if that is unknown.
func Size(kind state.Kind, o *state.Object) int {
	names := metricsOf(kind)
	return int(max(o.Resource.Value(names.desired), o.Resource.Value(names.existing)))
}

// OfPod returns the readiness of a pod. It is nil if the pod has finished or is being deleted, or if its kubelet reports none.
func OfPod(o *state.Object) *Readiness {
	if o.Deleting != 0 || o.Pod.Finished() {
		return nil
	}
	switch status := state.ConditionOf(o.Pod.Conditions, "Ready").Status; {
	case status == "True":
		return &Readiness{Ready: 1, Desired: 1}
	case status != "", o.Pod.Phase == "Pending":
		return &Readiness{Desired: 1}
	default:
		return nil
	}
}

// IsCountedByPods reports whether the readiness of a kind of workload is that of its existing pods. The controllers of [Kinds]
// report their own, and Jobs have none.
func IsCountedByPods(kind state.Kind) bool {
	return kind != state.KindJob && kind != state.KindCronJob && !slices.Contains(Kinds(), kind)
}

// OfPods returns the readiness of some pods together, or nil if none has one.
func OfPods(pods []*state.Object) *Readiness {
	var sum Readiness
	for _, o := range pods {
		if pod := OfPod(o); pod != nil {
			sum.Ready += pod.Ready
			sum.Desired += pod.Desired
		}
	}
	if sum.Desired == 0 {
		return nil
	}
	return &sum
}
