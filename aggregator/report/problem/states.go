package problem

import (
	"context"
	"errors"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// readStates reads the current pods and nodes.
func (r *run) readStates(ctx context.Context) (err error) {
	f := &r.facts
	f.Pods, f.Nodes = map[problems.Name]*state.Object{}, map[string]*state.Object{}
	filter := state.Filter{Period: r.since(0), Namespace: r.request.Namespace, Kinds: []state.Kind{state.KindPod, state.KindNode}}
	r.covered.Unwatched, err = r.Fleet.Current(ctx, filter, func(log state.Log) {
		for i := range log.Histories {
			switch h := &log.Histories[i]; {
			case h.Ended() != 0:
			case h.Kind == state.KindNode:
				f.Nodes[h.Name] = h.Last()
			default:
				f.Pods[problems.Name{Namespace: h.Namespace, Name: h.Name}] = h.Last()
			}
		}
	})
	f.PodsAreCurrent = !r.pods.Empty() && len(r.covered.Unwatched) == 0
	for _, u := range r.covered.Unwatched {
		why := u.Why
		if f.APIServer.UnreachableSince != 0 {
			why = problems.WhyUnreachable
		}
		if u.Kind != string(state.KindNode) {
			f.StatesAreOutdated = true
			r.skip(why, append(slices.Clone(ofPodStates), problems.Throttled)...)
		} else if !r.omitsNodes {
			r.skip(why, problems.NodeNotReady)
		}
	}
	return err
}

// readAPIServer reads the state of the API server. An outage concerns every caller, but only an administrator can mend a watch.
func (r *run) readAPIServer() {
	if r.APIServer == nil {
		return
	}
	r.facts.APIServer = r.APIServer()
	if r.nodes.Empty() {
		r.facts.APIServer.Watches = nil
	}
}

func (r *run) readAlerts(ctx context.Context) (err error) {
	if r.Alerts == nil {
		return nil
	}
	r.facts.Alerts, r.alerting, err = r.Alerts.Problems(ctx, r.request.Namespace)
	if errors.Is(err, problems.ErrAlertsNotRestored) {
		r.alertsUnchecked = true
		return nil
	}
	return err
}

// readShortages reads the forecast for the retention. It names nodes, so it needs the right to see them.
func (r *run) readShortages() {
	if r.Shortages == nil || r.nodes.Empty() {
		return
	}
	shortages, err := r.Shortages()
	if err != nil {
		r.skip(err.Error(), problems.Retention)
	}
	r.facts.Shortages = shortages
}
