package kubemetrics

import (
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// IgnoresHealthyPods reports whether the records are the same without the pods of which each version is
// [state.Object.IsHealthyPod]. It may return false although they are.
func (s *Select) IgnoresHealthyPods() bool {
	return len(s.FromPods) == 0 && s.ignoresHealthyPods(aggregate.Comparison{})
}

// IgnoresHealthyPods is like [Select.IgnoresHealthyPods].
func (a *Aggregate) IgnoresHealthyPods() bool {
	if a.Function != "" || a.Compare.Bool {
		return a.ignoresHealthyPods(aggregate.Comparison{})
	}
	return a.ignoresHealthyPods(a.Compare)
}

// ignoresHealthyPods reports whether no selected series of a healthy pod can pass a comparison.
func (s *Selection) ignoresHealthyPods(c aggregate.Comparison) bool {
	if slices.ContainsFunc(s.Families, differsAmongHealthyPods) {
		return false
	}
	anyPod := Selection{Families: s.Families}
	for _, m := range s.Matchers {
		if m.Name == "reason" || m.Name == "phase" || m.Name == "condition" {
			anyPod.Matchers = append(anyPod.Matchers, m)
		}
	}
	passes := false
	err := anyPod.Each(healthyExample(), func(series Series) error {
		passes = passes || c.Holds(series.Spans[0].Value)
		return nil
	})
	return err == nil && !passes
}

// differsAmongHealthyPods reports whether a healthy pod may have a series or a value of a family that
// [healthyExample] lacks, apart from the labels that identify the pod and the container.
func differsAmongHealthyPods(family string) bool {
	switch strings.Replace(family, "_init_container_", "_container_", 1) {
	case "kube_pod_completion_time",
		"kube_pod_deletion_timestamp",
		"kube_pod_status_phase",
		"kube_pod_status_ready",
		"kube_pod_status_unschedulable",
		"kube_pod_status_unscheduled_time",
		"kube_pod_container_status_last_terminated_exitcode",
		"kube_pod_container_status_last_terminated_reason",
		"kube_pod_container_status_last_terminated_timestamp",
		"kube_pod_container_status_restarts_total",
		"kube_pod_container_status_terminated_reason",
		"kube_pod_container_status_waiting",
		"kube_pod_container_status_waiting_reason":
		return false
	default:
		return true
	}
}

// healthyExample returns the log of one healthy pod.
func healthyExample() *state.Log {
	pod := &state.Pod{
		Phase:      "Running",
		Spec:       &state.PodSpec{Containers: []state.Container{{Name: "init", Role: state.Init}, {Name: "main"}}},
		Conditions: []state.Condition{{Type: "PodScheduled", Status: "True"}, {Type: "Ready", Status: "True"}},
		Containers: []state.ContainerStatus{{Name: "init", Terminated: &state.Termination{Reason: state.Completed}}, {Name: "main"}},
	}
	history := state.History{Ref: state.Ref{Kind: state.KindPod}, Versions: []state.Version{{Object: &state.Object{Pod: pod}}}}
	return &state.Log{Watched: period.Set{{To: 1}}, Histories: []state.History{history}}
}
