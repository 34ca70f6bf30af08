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
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// volumeSlots is how far back a volume's newest sample may be. Agents read volumes every fourth slot,
	// so one reading may fail.
	volumeSlots = 10
	// maxVolumes limits the full volumes of a result.
	maxVolumes = 1000
)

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
	f, err := r.cache.get(ctx, r.pods.Key(), r.deadline, func() (f fetched, keep bool) {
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
		return f, cmp.Or(killsErr, volumesErr, throttlingErr) == nil && r.request.Timeout >= r.Timeout
	})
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
	case !covered.Complete():
		note = "a part of the last hour is not recorded, so earlier kills may be missing"
	}
	return list.Events, note, err
}

func (r *run) fetchVolumes(ctx context.Context) (full []problems.Volume, note string, err error) {
	q := query.Request{Timeout: time.Until(r.deadline), Query: model.Query{
		Pods: true, Volumes: true, Namespace: r.request.Namespace, From: r.facts.Now - volumeSlots*int64(r.Resolution/time.Second), To: r.facts.Now,
	}}
	columns := []model.Metric{model.FSAvailable, model.FSCapacity, model.FSInodesFree, model.FSInodes}
	total := 0
	covered, err := r.read(ctx, q, columns, func(s *query.Series, p *columnar.Point) {
		values := s.Values(p)
		used := func(free int) float64 {
			if p.Has&(1<<free) == 0 {
				return 0
			}
			all := values[free+1]
			return share(all-min(values[free], all), all)
		}
		v := problems.Volume{Claim: problems.Name{Namespace: s.Namespace, Name: s.Pod}, Node: s.Node, Space: used(0), Inodes: used(2), Available: values[0]}
		if max(v.Space, v.Inodes) < problems.Full {
			return
		}
		total++
		if total <= maxVolumes {
			full = append(full, v)
		}
	})
	switch {
	case total > len(full):
		note = fmt.Sprintf("only %d of %d full volumes were read", len(full), total)
	case len(covered.Missing) > 0:
		note = "the volumes of " + obs.Count(len(covered.Missing), "node") + " could not be read"
	}
	return full, note, err
}

func (r *run) fetchThrottling(ctx context.Context) (all []problems.Throttling, note string, err error) {
	if r.Fleet.Unrecorded(state.KindPod) != nil {
		return nil, "", nil // readStates has reported it
	}
	during := period.Period{From: r.facts.Now - problems.ThrottlingWindow, To: r.facts.Now}
	return r.Throttling.Read(ctx, r.request.Namespace, during, time.Until(r.deadline))
}
