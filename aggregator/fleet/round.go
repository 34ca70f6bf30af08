package fleet

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Bundles sends several requests to a node in one. *agents.Client implements it.
type Bundles interface {
	CanBundle(node string) bool
	SendBundle(ctx context.Context, node string, parts []agents.Part, priority agents.Priority, reserve func(bytes int) bool) error
}

// A job is a call of [Fleet.run] that waits for a round.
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

func (f *Fleet) newJob(ctx context.Context, budget *fanout.Query, all []nodeQuery, attempt attemptFunc) *job {
	j := &job{ctx: ctx, fleet: f, all: all, attempt: attempt, budget: budget, settled: make([]bool, len(all)), done: make(chan struct{})}
	if f.Bundles != nil && f.Via != nil {
		order, own := chooseAll(all, indexes(all))
		j.own = slices.DeleteFunc(order[:own], func(i int) bool { return len(all[i].pieces) > 1 })
	}
	return j
}

// pending returns the nodes that no round has settled.
func (j *job) pending() []int {
	return slices.DeleteFunc(indexes(j.all), func(i int) bool { return j.settled[i] })
}

// finish lets the jobs of a round go on.
func finish(jobs []*job) {
	for _, j := range jobs {
		close(j.done)
	}
}

// A call is the part of a job that concerns one node.
type call struct {
	*job
	i int // in all
}

// A round sends one bundle to each node of some jobs.
type round struct {
	bundles  Bundles
	priority agents.Priority
	nodes    []string
	calls    map[string][]call // by node
}

// newRound returns the round for the calls that need only the node's own agent, if that accepts bundles.
func (f *Fleet) newRound(jobs []*job, priority agents.Priority) *round {
	r := &round{bundles: f.Bundles, priority: priority, calls: map[string][]call{}}
	for _, j := range jobs {
		for _, i := range j.own {
			node := j.all[i].node
			if r.calls[node] == nil {
				r.nodes = append(r.nodes, node)
			}
			r.calls[node] = append(r.calls[node], call{j, i})
		}
	}
	r.nodes = slices.DeleteFunc(r.nodes, func(node string) bool { return !f.Bundles.CanBundle(node) })
	return r
}

// run sends the bundles as the query q. Each response is merged as it arrives.
func (r *round) run(ctx context.Context, q *fanout.Query) {
	results := q.Do(ctx, r.nodes, func(ctx context.Context, i int, reserve func(int) bool) error {
		return r.send(ctx, r.nodes[i], reserve)
	})
	for i, node := range r.nodes {
		if result := &results[i]; result.Outcome != coverage.OK && result.Outcome != coverage.OverBudget {
			for _, c := range r.calls[node] {
				c.settle(result)
			}
		}
	}
}

// send runs the calls of one node. It fails only if the bundle as a whole does.
func (r *round) send(ctx context.Context, node string, reserve func(int) bool) error {
	calls := r.calls[node]
	parts := make([]agents.Part, len(calls))
	for i, c := range calls {
		parts[i].Encodings = &c.encodings
		c.run(&parts[i])
	}
	held := 0
	defer func() { reserve(-held) }()
	if err := r.bundles.SendBundle(ctx, node, parts, r.priority, func(bytes int) bool { held += bytes; return reserve(bytes) }); err != nil {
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
