package triage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// readAgents reads the past OOM kills, the full volumes and the throttling. A failure leaves the other checks intact.
func (r *run) readAgents(ctx context.Context) error {
	if r.pods.Empty() {
		return nil
	}
	hasPods := r.Fleet.Unrecorded(state.KindPod) == nil // Otherwise, readStates has reported the checks that need them.
	if hasPods {
		r.readKills(ctx)
	}
	found, err := r.Search.recent(ctx, r.deadline, r.request.Timeout >= r.Timeout)
	if errors.Is(err, errLate) {
		r.skip("the agents did not respond within the timeout", problems.VolumeFull, problems.Throttled)
		return nil
	}
	if err != nil {
		return err
	}
	r.readVolumes(found)
	if hasPods {
		r.readThrottling(found[throttlingSearch])
	}
	return nil
}

// readKills reads the events of the kills that the current states no longer show: those of deleted pods, and
// those before a container's last restart.
func (r *run) readKills(ctx context.Context) {
	during := period.Period{From: r.facts.Now - problems.Window, To: r.facts.Now + 1}
	q := states.Query{
		Filter: state.Filter{
			Period: during, Kinds: []state.Kind{state.KindPod}, Namespace: r.request.Namespace,
			Where: model.Select(model.Present(model.NodeLabel)),
		},
		Events: &events.Request{Period: during, Types: []events.Type{events.OOMKill}, Limit: events.MaxLimit},
	}
	var list events.List
	add := func(_ string, record []byte) error { return list.Add(record, events.MaxLimit) }
	covered, err := r.Fleet.States(ctx, q, time.Until(r.deadline)/2, add)
	r.facts.Kills = list.Events
	public, isPublic := errors.AsType[*query.Error](err) // Only such an error may be shown to clients.
	switch {
	case isPublic:
		r.skip(public.Message, problems.OOMKill)
	case err != nil:
		r.skip("the query to the agents failed", problems.OOMKill)
	case list.Total > len(list.Events):
		r.skip(fmt.Sprintf("only the last %d of %d kills were read", len(list.Events), list.Total), problems.OOMKill)
	case len(covered.Missing) > 0:
		r.skip("the last hour of "+obs.Count(len(covered.Missing), "node")+" could not be read, so earlier kills may be missing", problems.OOMKill)
	case !covered.WholeExceptSampleGaps():
		r.skip("a part of the last hour is not recorded, so earlier kills may be missing", problems.OOMKill)
	}
}
