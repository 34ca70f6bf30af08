package problem

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// killsMaxAge is how long the past kills are used if the fleet does not cache them. The current states show the newest kills.
const killsMaxAge = time.Minute

// foundKills has the past OOM kills. Callers with the same namespaces may share it.
type foundKills struct {
	events []events.Event
	// lacks describes what is missing without naming a node, or is empty.
	lacks  string
	failed bool
}

// whyLate is the reason for the checks whose shared query has outlasted a request.
const whyLate = "the agents did not respond within the timeout"

// readAgents reads the past OOM kills, the full volumes and the throttling. A failure leaves the other checks intact.
func (r *run) readAgents() {
	if r.pods.Empty() {
		return
	}
	r.facts.Kills = r.fetched.kills.events
	if lacks := r.fetched.kills.lacks; lacks != "" {
		r.skip(lacks, problems.OOMKill)
	}
	found := r.fetched.search
	if found == nil {
		r.skip(whyLate, problems.VolumeFull, problems.Throttled)
		return
	}
	r.readVolumes(found.volumes)
	if r.recordsPods() {
		r.readThrottling(found.throttled)
	}
}

// recordsPods reports whether pods are watched. Otherwise, readStates reports the checks that need them.
func (r *run) recordsPods() bool { return r.Fleet.Unrecorded(state.KindPod) == nil }

// awaitSearch fetches the result of the search for volumes and throttling.
func (r *run) awaitSearch(ctx context.Context) (err error) {
	if r.pods.Empty() {
		return nil
	}
	r.fetched.search, err = r.Search.Get(ctx, r.deadline, r.request.Timeout >= r.Timeout)
	if errors.Is(err, search.ErrLate) {
		return nil
	}
	return err
}

// awaitKills fetches the past kills. Requests share a query that the fleet's cache cannot serve, because it may go to all nodes.
func (r *run) awaitKills(ctx context.Context) (err error) {
	if r.pods.Empty() || !r.recordsPods() {
		return nil
	}
	var found foundKills
	if r.Fleet.CachesEvents() {
		found = r.fetchKills(ctx)
	} else {
		found, err = r.kills.get(ctx, r.pods.Key(), killsMaxAge, r.deadline, func() (foundKills, bool) {
			fetched := r.fetchKills(ctx)
			return fetched, !fetched.failed && r.request.Timeout >= r.Timeout
		})
	}
	if errors.Is(err, search.ErrLate) {
		found, err = foundKills{lacks: whyLate}, nil
	}
	r.fetched.kills = found
	return err
}

// fetchKills queries the events of the kills that the current states no longer show: kills in deleted pods, and
// kills before a container's last restart.
func (r *run) fetchKills(ctx context.Context) foundKills {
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
	found := foundKills{events: list.Events, failed: err != nil}
	public, isPublic := errors.AsType[*query.Error](err) // Only such an error may be shown to clients.
	switch {
	case isPublic:
		found.lacks = public.Message
	case err != nil:
		found.lacks = "the query to the agents failed"
	case list.Total > len(list.Events):
		found.lacks = fmt.Sprintf("only the last %d of %d kills were read", len(list.Events), list.Total)
	case len(covered.Missing) > 0:
		found.lacks = "the last hour of " + obs.Count(len(covered.Missing), "node") + " could not be read, so earlier kills may be missing"
	case !covered.WholeExceptSampleGaps():
		found.lacks = "a part of the last hour is not recorded, so earlier kills may be missing"
	}
	return found
}
