package problem

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The checks that need the states of autoscalers.
var ofAutoscalers = []problems.Type{problems.AutoscalerFailing, problems.AutoscalerAtMaximum}

// readWorkloads reads the recent histories of the workloads and their autoscalers.
func (r *run) readWorkloads(ctx context.Context) (err error) {
	if r.pods.Empty() {
		return nil
	}
	for _, kind := range health.Kinds() {
		histories, err := r.readHistories(ctx, kind, problems.NoReadyPod)
		if err != nil {
			return err
		}
		r.facts.Workloads = append(r.facts.Workloads, histories...)
	}
	r.facts.Autoscalers, err = r.readHistories(ctx, state.KindAutoscaler, ofAutoscalers...)
	if err != nil {
		return err
	}
	return r.readCronJobs(ctx)
}

// readCronJobs reads the current CronJobs, if any of them has an alert.
func (r *run) readCronJobs(ctx context.Context) error {
	f := &r.facts
	if !slices.ContainsFunc(f.Alerts, func(a problems.Firing) bool { return a.Name == problems.CronJobFailingAlert }) {
		return nil
	}
	f.CronJobs = map[problems.Name]*state.Object{}
	filter := state.Filter{Period: r.since(0), Namespace: r.request.Namespace, Kinds: []state.Kind{state.KindCronJob}}
	_, err := r.Fleet.Current(ctx, filter, func(log state.Log) {
		for _, h := range log.Histories {
			f.CronJobs[problems.Name{Namespace: h.Namespace, Name: h.Name}] = h.Last()
		}
	})
	return err
}

// readHistories returns the recent histories of the existing objects of a kind. If the kind is not watched now, it skips
// some checks instead: a brief fault in the last known state would seem to last.
func (r *run) readHistories(ctx context.Context, kind state.Kind, checks ...problems.Type) (all []state.History, _ error) {
	if r.facts.APIServer.UnreachableSince != 0 {
		r.skip(problems.WhyUnreachable, checks...)
		r.facts.UnwatchedKinds = append(r.facts.UnwatchedKinds, kind)
		return nil, nil
	}
	filter := state.Filter{Period: r.since(problems.Window), Namespace: r.request.Namespace, Kinds: []state.Kind{kind}}
	unwatched, err := r.Fleet.Current(ctx, filter, func(log state.Log) {
		for _, h := range log.Histories {
			if h.Ended() == 0 {
				all = append(all, h)
			}
		}
	})
	if len(unwatched) > 0 {
		r.skip(unwatched[0].Why, checks...)
		r.facts.UnwatchedKinds = append(r.facts.UnwatchedKinds, kind)
		return nil, err
	}
	return all, err
}
