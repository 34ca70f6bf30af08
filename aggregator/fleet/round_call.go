package fleet

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// maxCallWeight limits a call that shares a round. One with long lists of names would leave little room for others.
const maxCallWeight = maxRoundWeight / 4

var errInterrupted = errors.New("the response of a node could not be merged")

// runSeries runs a merging of series, in a round with other queries if possible.
func (f *Fleet) runSeries(ctx context.Context, r *seriesRun, m *merging) ([]coverage.Coverage, error) {
	mayShare := batch.InQuery(ctx) || isCoalesced(ctx)
	if !mayShare || r.logs != nil {
		return m.run(ctx, r.send)
	}
	switch c := newCall(ctx, r, m); {
	case !c.gainsFromRound():
		return m.run(ctx, r.send)
	case batch.InQuery(ctx):
		return f.shareInBatch(c)
	default:
		return f.coalescer.share(c)
	}
}

// A call is a [seriesRun] that takes part in a [round].
type call struct {
	*seriesRun
	ctx context.Context
	// planned has the plans before the round. period spans their node periods, and nodePeriods counts them.
	planned     []plan
	period      period.Period
	nodePeriods int
	// weight is the size of the operations in bytes, plus that of their patterns.
	weight int
	// done is closed after the round.
	done chan struct{}

	mu      sync.Mutex
	merging *merging
	served  [][]bool // by operation and node period
	// cutShort is set if the round has served some nodes, and its time has ended before or during the requests to others.
	cutShort bool
	err      error
}

func newCall(ctx context.Context, r *seriesRun, m *merging) *call {
	c := &call{seriesRun: r, ctx: ctx, planned: slices.Clone(m.plans), merging: m, done: make(chan struct{})}
	c.period = r.operations[0].period()
	for i, o := range r.operations {
		nodePeriods := len(m.plans[i].nodePeriods)
		c.period = span(c.period, o.period())
		c.nodePeriods += nodePeriods
		c.weight += len(o.encoded) + o.sent.PatternSize()
		c.served = append(c.served, make([]bool, nodePeriods))
	}
	return c
}

// gainsFromRound reports whether the requests may be much of the call's cost. For a long period, that holds only for scraped
// series, which most nodes lack.
func (c *call) gainsFromRound() bool {
	fits := c.nodePeriods > 0 && c.weight <= maxCallWeight
	isCheap := wire.LengthOf(c.period) == wire.Short || c.checker != nil
	return fits && isCheap
}

// update changes the call's state, unless it has failed or ended.
func (c *call) update(change func() error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil && c.ctx.Err() == nil {
		c.err = errInterrupted // It remains after a panic, from which the fan-out recovers.
		c.err = change()
	}
}

// A delivery holds the state of a node after a shared request, for one call at a time.
type delivery struct {
	from  nodeQuery
	reply seriesReply
}

// deliver adds the records of a task to the result, and the node to its coverage. sentAs is its index in the request.
func (c *call) deliver(t sharedTask, d *delivery, sentAs int, records [][]byte) {
	operation := int(t.operation)
	d.reply.indexes = slices.Grow(d.reply.indexes[:0], len(c.operations))[:len(c.operations)]
	d.reply.indexes[operation] = sentAs
	from := &d.from
	from.series = &d.reply
	from.asked = true
	from.merged = false
	c.update(func() error {
		from.replicas.SetKinds(c.merging.known.kinds)
		c.served[operation][t.nodePeriod] = true
		if len(records) > 0 {
			if err := c.add(operation, from, slices.Clone(records)); err != nil {
				from.settle(&fanout.Result{Outcome: coverage.Truncated, Err: err})
			}
		}
		return c.merging.report(task{&c.planned[operation].nodePeriods[t.nodePeriod], operation}, from, d.reply.SampleGaps)
	})
}

// await waits for the round, and removes the node periods that it has served from the plans. The round no longer uses the call afterwards.
func (c *call) await() error {
	select {
	case <-c.done:
	case <-c.ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropServed()
	return c.err
}

// dropServed removes the served node periods from the plans of the merging. The caller holds c.mu.
func (c *call) dropServed() {
	for i, served := range c.served {
		if !slices.Contains(served, true) {
			continue
		}
		var rest []NodePeriod
		for j, t := range c.planned[i].nodePeriods {
			if !served[j] {
				rest = append(rest, t)
			}
		}
		c.merging.plans[i].nodePeriods = rest
	}
}

// nodes yields the node of each planned node period.
func (c *call) nodes() iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := range c.planned {
			for _, t := range c.planned[i].nodePeriods {
				if !yield(t.Node) {
					return
				}
			}
		}
	}
}

// omit reports some nodes as missing, and removes them from the plans. It must precede the round.
func (c *call) omit(nodes map[string]bool, why *fanout.Result) {
	for i := range c.planned {
		for j, t := range c.planned[i].nodePeriods {
			if nodes[t.Node] {
				from := c.merging.known.nodeQuery(t)
				from.abandoned = why
				c.reportUndelivered(sharedTask{operation: uint16(i), nodePeriod: int32(j)}, from)
			}
		}
	}
	c.update(func() error {
		c.dropServed()
		c.planned = slices.Clone(c.merging.plans)
		for i := range c.served {
			c.served[i] = make([]bool, len(c.planned[i].nodePeriods))
		}
		return nil
	})
}
