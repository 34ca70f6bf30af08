package fleet

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// roundTimeout limits a round, and the further requests of each of its operations. Both fit in the
// usual interval of alert rules, a minute.
const roundTimeout = 20 * time.Second

// Bundles sends several requests to a node in one. *agents.Client implements it.
type Bundles interface {
	CanBundle(node string) bool
	SendBundle(ctx context.Context, node string, parts []agents.Part, reserve func(bytes int) bool) error
}

// batchShares are the shares of the fan-out for batches. They and other queries therefore never wait for
// each other, and a round never waits for the further requests of a large query.
type batchShares struct {
	once            sync.Once
	rounds, further *fanout.Reserved
}

func (f *Fleet) shares() *batchShares {
	s := &f.batchShares
	s.once.Do(func() { s.rounds, s.further = f.Fanout.Reserve(), f.Fanout.Reserve() })
	return s
}

// A job is a call of a [runFunc] that waits for a round.
type job struct {
	ctx       context.Context
	fleet     *Fleet
	all       []nodeQuery
	attempt   attemptFunc
	budget    *fanout.Query // counts the responses
	own       []int         // the nodes that need only their own agent
	settled   []bool        // by node: the round has left nothing to do
	encodings agents.Encodings
	done      chan struct{} // closed after the round
}

// runInBatch implements a [runFunc] for a query of a batch. A round makes the first attempt for most nodes.
// The query sends its own requests for the rest: copies, older agents, and responses that are too large or too
// slow for a bundle.
func (f *Fleet) runInBatch(ctx context.Context, m *member, all []nodeQuery, pending []int, attempt attemptFunc) (release func(), err error) {
	j := &job{ctx: ctx, fleet: f, all: all, attempt: attempt, settled: make([]bool, len(all)), done: make(chan struct{})}
	if j.budget, err = f.shares().further.Begin(ctx, 0, roundTimeout); err != nil {
		return nil, err
	}
	if f.Bundles != nil && f.Via != nil {
		order, own := chooseAll(all, slices.Clone(pending))
		j.own = slices.DeleteFunc(order[:own], func(i int) bool { return len(all[i].pieces) > 1 })
	}
	resume := m.join(j)
	defer resume()
	pending = slices.DeleteFunc(pending, func(i int) bool { return j.settled[i] })
	// All operations of a round arrive here at once, so a limit on the wait would refuse them together.
	q, err := f.shares().further.Await(ctx, len(pending), roundTimeout)
	if err != nil {
		j.budget.End()
		return nil, err
	}
	f.runPending(ctx, q, all, pending, attempt)
	return func() { q.End(); j.budget.End() }, nil
}

// A call is the part of a job that concerns one node.
type call struct {
	*job
	i int // in all
}

// runRound sends one bundle to each node of the jobs. Each response is merged as it arrives.
func (f *Fleet) runRound(ctx context.Context, jobs []*job) {
	var nodes []string
	byNode := map[string][]call{}
	for _, j := range jobs {
		for _, i := range j.own {
			node := j.all[i].node
			if byNode[node] == nil {
				nodes = append(nodes, node)
			}
			byNode[node] = append(byNode[node], call{j, i})
		}
	}
	nodes = slices.DeleteFunc(nodes, func(node string) bool { return !f.Bundles.CanBundle(node) })
	if len(nodes) == 0 {
		return
	}
	q, err := f.shares().rounds.Await(ctx, len(nodes), roundTimeout)
	if err != nil {
		return // The jobs send their own requests, or report that they cannot.
	}
	defer q.End()
	results := q.Do(ctx, nodes, func(ctx context.Context, i int, reserve func(int) bool) error {
		return f.sendBundle(ctx, nodes[i], byNode[nodes[i]], reserve)
	})
	for i := range results {
		if r := &results[i]; r.Outcome != coverage.OK && r.Outcome != coverage.OverBudget {
			for _, c := range byNode[nodes[i]] {
				c.settle(r)
			}
		}
	}
}

// sendBundle runs the calls of one node. It fails only if the bundle as a whole does.
func (f *Fleet) sendBundle(ctx context.Context, node string, calls []call, reserve func(int) bool) error {
	parts := make([]agents.Part, len(calls))
	for i, c := range calls {
		parts[i].Encodings = &c.encodings
		c.run(&parts[i])
	}
	held := 0
	defer func() { reserve(-held) }()
	if err := f.Bundles.SendBundle(ctx, node, parts, func(bytes int) bool { held += bytes; return reserve(bytes) }); err != nil {
		return err
	}
	for i, c := range calls {
		c.run(&parts[i])
	}
	return nil
}

// run makes an attempt with a part of a bundle. A failure does not count, unless it cannot be repeated.
func (c call) run(part *agents.Part) {
	r := &c.all[c.i]
	if c.settled[c.i] || c.ctx.Err() != nil {
		return
	}
	err := c.budget.Read(func(reserve func(int) bool) error { return c.fleet.try(c.ctx, c.i, r, part, c.attempt, reserve) })
	if err == nil || r.merged {
		c.settle(&fanout.Result{Outcome: agents.Outcome(err), Err: err, Asked: true})
	}
}

// settle records the result of the call, unless it has one.
func (c call) settle(result *fanout.Result) {
	if !c.settled[c.i] {
		c.settled[c.i] = !c.all[c.i].settle(result)
	}
}
