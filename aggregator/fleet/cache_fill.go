package fleet

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// fillNodes is the number of nodes that are filled at a time. It leaves most of the fan-out to queries.
	fillNodes = 32
	// fillTimeout limits the requests to those nodes.
	fillTimeout = 30 * time.Second
	// maxFillAttempts limits how often the delay before a node's next fill doubles: up to 64 slots.
	maxFillAttempts = 7
)

// A filler fetches what a [Cache] lacks of the intact nodes.
type filler struct {
	*Cache
	// retries has the nodes that have lacked something since their last fill.
	retries map[string]retry
}

type retry struct {
	attempts int
	slot     int64 // the earliest for the next attempt
}

// A lack is what the cache lacks of one node.
type lack struct {
	NodePeriod
	slots period.Period // may be empty
	log   bool
}

// fill fetches what is lacking up to the slot of a view.
func (f *filler) fill(ctx context.Context, view *snapshot.View) {
	known := f.fleet.current()
	known.kinds = []copies.Kind{copies.States}
	if !known.inventory.Ready {
		return
	}
	for lacks := range slices.Chunk(f.due(known, view), fillNodes) {
		if err := f.fetchAll(ctx, known, view, lacks); err != nil {
			return
		}
	}
}

// due returns the lacks that are to be fetched now.
func (f *filler) due(known topology, view *snapshot.View) (lacks []lack) {
	window := period.Period{From: f.window().From, To: view.Slot() + f.interval()}
	if window.From == 0 || window.Empty() { // The cache was reset, or the view is outdated.
		return nil
	}
	nodes := slices.Clone(known.expected)
	for _, departed := range known.departed(window) {
		nodes = append(nodes, departed.node)
	}
	lacking := map[string]bool{}
	for _, node := range nodes {
		l, ok := f.lackOf(known, view, NodePeriod{Node: node, From: window.From, To: window.To - 1})
		if !ok {
			continue
		}
		lacking[node] = true
		if last := f.retries[node]; view.Slot() >= last.slot {
			f.retries[node] = retry{attempts: min(last.attempts+1, maxFillAttempts-1), slot: view.Slot() + f.interval()<<last.attempts}
			lacks = append(lacks, l)
		}
	}
	maps.DeleteFunc(f.retries, func(node string, _ retry) bool { return !lacking[node] })
	return lacks
}

// lackOf returns what the cache lacks of a node period, and whether there is anything that can be fetched.
func (f *filler) lackOf(known topology, view *snapshot.View, t NodePeriod) (lack, bool) {
	n, intact := f.assume(known, view, t)
	if !intact {
		return lack{}, false
	}
	l := lack{NodePeriod: t}
	origin := known.originOf(&n)
	if f.logs.Works() && f.logs.State(t.Node, origin) == changelog.Uncached {
		l.log = !f.logs.FillFromMemory(t.Node, origin)
	}
	f.mu.RLock()
	defer f.mu.RUnlock()
	if rest := n.available(view).Subtract(f.covered(t.Node)); len(rest) > 0 {
		l.slots = period.Period{From: rest[0].From - rest[0].From%f.interval(), To: t.To + 1}
	}
	return l, l.log || !l.slots.Empty()
}

// fetchAll fetches some lacks in one fan-out. A node that fails remains lacking.
func (f *filler) fetchAll(ctx context.Context, known topology, view *snapshot.View, lacks []lack) error {
	run, err := f.fleet.admit(ctx, f.fleet.Fanout.Begin, len(lacks), fillTimeout)
	if err != nil {
		return err
	}
	all := make([]nodeQuery, len(lacks))
	for i, l := range lacks {
		all[i] = known.nodeQuery(l.NodePeriod)
	}
	release, err := run(all, inTransit(func(ctx context.Context, i int, via Agents, reserve func(int) bool) error {
		if !lacks[i].slots.Empty() {
			if err := f.fetchSamples(ctx, via, &all[i], view, lacks[i].slots, reserve); err != nil {
				return err
			}
		}
		if !lacks[i].log {
			return nil
		}
		return f.fetchLog(ctx, via, &all[i], known.originOf(&all[i]), reserve)
	}))
	if err != nil {
		return err
	}
	release()
	return ctx.Err()
}

// isIntact reports whether the responses so far have all that the node has recorded.
func (r *nodeQuery) isIntact() bool { return len(r.failures) == 0 && r.ahead == 0 && r.lacksNothing() }

func (f *filler) fetchSamples(ctx context.Context, via Agents, from *nodeQuery, view *snapshot.View, slots period.Period, reserve func(int) bool) error {
	usage := model.MetricsOf(model.CPU, model.WorkingSet)
	own, err := via.Select(ctx, from.node, model.Query{From: slots.From, To: slots.To - 1, Metrics: usage | pressureMetrics()}, reserve)
	if err != nil {
		return err
	}
	pods, err := via.Select(ctx, from.node, model.Query{Pods: true, From: slots.From, To: slots.To - 1, Metrics: usage}, reserve)
	if err != nil || !from.isIntact() {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	err = f.addSamples(from.node, slots, from.available(view).Within(slots), own.Chunks, pods.Chunks)
	if err != nil && f.fleet.Log != nil {
		f.fleet.Log.Debug("samples of a node not cached", "node", from.node, "err", err)
	}
	return nil // The agent has not failed.
}

func (f *filler) fetchLog(ctx context.Context, via Agents, from *nodeQuery, origin changelog.Origin, reserve func(int) bool) error {
	q := states.Query{Filter: *f.logs.Filter(), Whole: true}
	tail := func(whole bool) state.Update { return f.fleet.recorder().Tail(from.node, &q.Filter, whole) }
	var log state.Log
	reply, err := via.States(ctx, from.node, &q, tail, reserve, func(record []byte) error {
		if err := json.Unmarshal(record, &log); err != nil {
			return fmt.Errorf("decode the log: %w", err)
		}
		return log.Validate()
	})
	if err == nil && !reply.Outdated && from.isIntact() {
		f.logs.Fill(from.node, origin, log, q.To-1)
	}
	return err
}
