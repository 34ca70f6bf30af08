package problem

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A topic identifies the Warning events whose message explains a problem.
type topic struct {
	namespace string
	object    state.Owner
	reason    string
}

// topicOfProblem returns the events that may explain a problem, and whether there are any.
func topicOfProblem(p *problems.Problem) (topic, bool) {
	object := state.Owner{Kind: p.Kind, Name: p.Name}
	switch p.Type {
	case problems.Pending:
		return topic{p.Namespace, object, "FailedScheduling"}, p.Node == ""
	case problems.NoReadyPod, problems.PodsRefused, problems.CronJobOverdue:
		return topic{p.Namespace, object, problems.FailedCreate}, true
	case problems.AutoscalerFailing:
		reason := p.Reason
		if reason == "FailedUpdateScale" { // The event of any other failure has the reason of its condition.
			reason = "FailedRescale"
		}
		return topic{p.Namespace, state.Owner{Kind: state.KindAutoscaler, Name: p.Autoscaler}, reason}, true
	default:
		return topic{}, false
	}
}

func topicOfEvent(e *state.Event) topic {
	if e.Reason == problems.FailedCreate { // A Deployment's pods are created by its ReplicaSets.
		return topic{e.Object.Namespace, e.Workload, e.Reason}
	}
	return topic{e.Object.Namespace, state.Owner{Kind: e.Object.Kind, Name: e.Object.Name}, e.Reason}
}

// explain adds the last message of the scheduler or of a controller to the problems, if the caller may read it.
func (r *run) explain(ctx context.Context, all []problems.Problem) error {
	wanted := map[topic]*problems.Problem{}
	var namespaces []string
	for i := range all {
		if t, ok := topicOfProblem(&all[i]); ok {
			wanted[t] = &all[i]
			namespaces = append(namespaces, t.namespace)
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	slices.Sort(namespaces)
	namespaces = slices.Compact(namespaces)
	readable, err := r.Fleet.Policy().Scope(ctx).Messages(ctx, namespaces)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(namespaces, func(name string) bool { return !readable.Has(name) }) {
		r.covered.LeftOut = append(r.covered.LeftOut, "the messages of the scheduler and of controllers are left out where you may not list events")
	}
	filter := state.Filter{
		Period: r.since(problems.Window), Namespace: r.request.Namespace, Kinds: []state.Kind{state.KindEvent},
		Where: model.Select(model.Equal(model.NodeLabel, "")),
	}
	newest := map[topic]int64{}
	_, err = r.Fleet.Current(ctx, filter, func(log state.Log) {
		for i := range log.Events {
			e := &log.Events[i]
			t := topicOfEvent(e)
			p := wanted[t]
			if p == nil || !readable.Has(t.namespace) {
				continue
			}
			if e.Last >= max(p.Since-eventLead, newest[t]) {
				p.Message = e.Message
				newest[t] = e.Last
			}
		}
	})
	return err
}

// eventLead is how long an event may precede its problem, in seconds. A controller reports it before it updates the status.
const eventLead = 2
