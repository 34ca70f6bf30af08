package health

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// outdatedStatus names a sample that marks a version of [WithReadyPods] whose status counts ready pods that do not exist.
const outdatedStatus = "outdated_status"

// A Status has the numbers that a controller writes to a workload of [Kinds]. It is zero until the controller has.
type Status struct {
	Generation, Existing, Ready int
}

// StatusOf returns the status of a workload.
func StatusOf(kind state.Kind, o *state.Object) Status {
	names := metricsOf(kind)
	return Status{int(o.Resource.Value(names.observed)), int(o.Resource.Value(names.existing)), int(o.Resource.Value(names.ready))}
}

// AwaitsController reports whether the controller has not reacted to the last edit of a workload. A Deployment whose
// ReplicaSet is refused shows the reaction only in a condition.
func AwaitsController(kind state.Kind, o *state.Object) bool {
	names := metricsOf(kind)
	isRefused := o.Resource.Value("kube_deployment_status_condition", "status", "false", "reason", "ReplicaSetCreateError") == 1
	return o.Resource.Value(names.observed) < o.Resource.Value(names.generation) && !isRefused
}

// HasRefusedPods reports whether the controller of a Deployment reports that it cannot create pods.
func HasRefusedPods(o *state.Object) bool {
	return o.Resource.Value("kube_deployment_status_condition", "condition", "ReplicaFailure", "status", "true") == 1
}

// CountedByPods returns a version of a workload whose object is not recorded, for [LastOutage].
func CountedByPods(kind state.Kind, created int64, ready, desired int) *state.Object {
	names := metricsOf(kind)
	samples := []state.Sample{{Metric: names.ready, Value: float64(ready)}, {Metric: names.desired, Value: float64(desired)}}
	return &state.Object{Created: created, Resource: &state.Resource{Samples: samples}}
}

// WithReadyPods returns the history of a workload with a number of ready pods from a time on, whatever its status was.
func WithReadyPods(h state.History, since int64, ready int) state.History {
	corrected := state.History{Ref: h.Ref}
	for i, v := range h.Versions {
		if v.At < since {
			corrected.Versions = append(corrected.Versions, v)
		}
		endsLater := i == len(h.Versions)-1 || h.Versions[i+1].At > since
		if endsLater && v.Object != nil {
			corrected.Versions = append(corrected.Versions, state.Version{At: max(v.At, since), Object: withReadyPods(h.Kind, v.Object, ready)})
		}
	}
	return corrected
}

func withReadyPods(kind state.Kind, o *state.Object, ready int) *state.Object {
	name := metricsOf(kind).ready
	resource := *o.Resource
	// The first sample of a metric counts.
	resource.Samples = slices.Concat([]state.Sample{{Metric: name, Value: float64(ready)}}, resource.Samples)
	if int(o.Resource.Value(name)) > ready {
		resource.Samples = append(resource.Samples, state.Sample{Metric: outdatedStatus, Value: 1})
	}
	corrected := *o
	corrected.Resource = &resource
	return &corrected
}

// HasOutdatedStatus reports whether the controller still counts ready pods that a version of [WithReadyPods] lacks.
func HasOutdatedStatus(o *state.Object) bool { return o.Resource.Value(outdatedStatus) == 1 }
