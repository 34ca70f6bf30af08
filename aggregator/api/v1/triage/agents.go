package triage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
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

// fetchedMaxAge is how long a result of the agents is used. The kubelet measures volumes once a minute.
const fetchedMaxAge = time.Minute

// fetched holds the facts that only agents have. Callers with the same namespaces share it, so its
// notes name no node.
type fetched struct {
	kills     []events.Event
	volumes   []problems.Volume
	throttled []problems.Throttling
	// These explain what is missing, or are empty.
	noKills, noVolumes, noThrottling string
}

// readAgents reads the full volumes, the throttling and the past OOM kills. A failure leaves the other checks intact.
func (r *run) readAgents(ctx context.Context) error {
	if r.pods.Empty() {
		return nil
	}
	f, err := r.fetches.get(ctx, r.pods.Key(), fetchedMaxAge, r.deadline, func() (f fetched, keep bool) {
		var wg sync.WaitGroup
		var killsErr, volumesErr, throttlingErr error
		wg.Go(func() {
			killsErr = obs.Guard(r.Log, func() (err error) {
				f.kills, f.noKills, err = r.fetchKills(ctx)
				return err
			})
		})
		wg.Go(func() {
			throttlingErr = obs.Guard(r.Log, func() (err error) {
				f.throttled, f.noThrottling, err = r.fetchThrottling(ctx)
				return err
			})
		})
		f.volumes, f.noVolumes, volumesErr = r.fetchVolumes(ctx)
		wg.Wait()
		f.noKills, f.noVolumes = describe(f.noKills, killsErr), describe(f.noVolumes, volumesErr)
		f.noThrottling = describe(f.noThrottling, throttlingErr)
		r.fetchFailed = cmp.Or(killsErr, volumesErr, throttlingErr) != nil
		return f, !r.fetchFailed && r.request.Timeout >= r.Timeout
	})
	if errors.Is(err, errLate) {
		const why = "the agents did not respond within the timeout"
		f, err = fetched{noKills: why, noVolumes: why, noThrottling: why}, nil
		r.fetchFailed = true
	}
	r.facts.Kills, r.facts.Volumes, r.facts.Throttling = f.kills, f.volumes, f.throttled
	if f.noKills != "" {
		r.skip(f.noKills, problems.OOMKill)
	}
	if f.noVolumes != "" {
		r.skip(f.noVolumes, problems.VolumeFull)
	}
	if f.noThrottling != "" {
		r.skip(f.noThrottling, problems.Throttled)
	}
	return err
}

// describe returns the note, unless there is an error. Only a [query.Error] may be shown to clients.
func describe(note string, err error) string {
	if e, ok := errors.AsType[*query.Error](err); ok {
		return e.Message
	}
	if err != nil {
		return "the query to the agents failed"
	}
	return note
}

// fetchKills finds the kills that the current states no longer show: those of deleted pods, and
// those before a container's last restart.
func (r *run) fetchKills(ctx context.Context) (kills []events.Event, note string, err error) {
	if r.Fleet.Unrecorded(state.KindPod) != nil {
		return nil, "", nil // readStates has reported it
	}
	during := period.Period{From: r.facts.Now - problems.Window, To: r.facts.Now + 1}
	q := states.Query{
		Filter: state.Filter{
			Period: during, Kinds: []state.Kind{state.KindPod}, Namespace: r.request.Namespace,
			Where: model.Select(model.Present(model.NodeLabel)),
		},
		Events: &events.Request{Period: during, Types: []events.Type{events.OOMKill}, Limit: events.MaxLimit},
	}
	var list events.List
	covered, err := r.Fleet.States(ctx, q, time.Until(r.deadline), func(_ string, record []byte) error { return list.Add(record, events.MaxLimit) })
	switch {
	case list.Total > len(list.Events):
		note = fmt.Sprintf("only the last %d of %d kills were read", len(list.Events), list.Total)
	case len(covered.Missing) > 0:
		note = "the last hour of " + obs.Count(len(covered.Missing), "node") + " could not be read, so earlier kills may be missing"
	case !covered.WholeExceptSampleGaps():
		note = "a part of the last hour is not recorded, so earlier kills may be missing"
	}
	return list.Events, note, err
}

func (r *run) fetchThrottling(ctx context.Context) (all []problems.Throttling, note string, err error) {
	if r.Fleet.Unrecorded(state.KindPod) != nil {
		return nil, "", nil // readStates has reported it
	}
	during := period.Period{From: r.facts.Now - problems.ThrottlingWindow, To: r.facts.Now}
	return r.Throttling.Read(ctx, r.request.Namespace, during, time.Until(r.deadline))
}
