package fleet

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/replicas"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// maxCorrections limits how often the responses for one node may overturn the choice of its replicas.
// An honest agent does so once, and a node has about three.
const maxCorrections = 8

var errCorrected = errors.New("the periods that its agents store kept changing during the query")

// A nodeQuery is the state of one node within a query.
type nodeQuery struct {
	node     string
	period   period.Period
	replicas replicas.Node
	probe    string // see [NodePeriod]
	urgent   bool   // the requests do not wait for the connections of clients' queries
	// unkept is the time without samples because the node had no agent; see [Direct].
	unkept period.Set
	direct Direct // may be nil
	// exempt is the time that counts as served although no agent may have delivered it.
	exempt period.Set

	// pieces are the replicas of the current attempt. After the run, they are those that delivered,
	// or none.
	pieces []agents.Piece
	// also lists the agents that supplement them; see [agents.ReadPlan.Also].
	also  []string
	asked bool
	// returnedSamples is set by a select if the node's own agent has returned samples.
	returnedSamples bool
	// series is the last reply to operations on series, or nil.
	series *seriesReply
	// ahead is the offset of the clock of the node's agent, if that is off.
	ahead time.Duration
	// timeless is set if the result does not depend on the node's clock.
	timeless bool
	// steady is set if the node's own agent has delivered, and the node has had no incident in the whole period.
	steady bool
	// merged is set by an operation once it has passed on data that it cannot take back. No other
	// replica is tried then, because that data would count twice.
	merged      bool
	corrected   bool // a response has overturned the current attempt
	corrections int
	failures    map[string]fanout.Result // by agent
	abandoned   *fanout.Result           // a failure that no other replica can make up for
}

// nodeQuery returns the initial state of a node period.
func (p topology) nodeQuery(t NodePeriod) nodeQuery {
	return nodeQuery{node: t.Node, period: t.period(), replicas: p.replicas(t.Node), probe: t.probe, unkept: p.unkept(t.Node), direct: p.direct}
}

// An attemptFunc runs an operation for node i on the given agents. If it fails, it may be called
// again with other agents.
type attemptFunc func(ctx context.Context, i int, via Agents, reserve func(bytes int) bool) error

// indexes returns the index of each node.
func indexes(all []nodeQuery) []int {
	pending := make([]int, len(all))
	for i := range pending {
		pending[i] = i
	}
	return pending
}

// runAdmitted is like a [runFunc] for an admitted query.
func (f *Fleet) runAdmitted(ctx context.Context, q *fanout.Query, all []nodeQuery, attempt attemptFunc) {
	pending := indexes(all)
	for {
		order, own := chooseAll(all, pending)
		if len(order) == 0 {
			return
		}
		to := make([]string, len(order))
		for j, i := range order {
			to[j] = all[i].addressee()
		}
		results := q.DoWithCopies(ctx, to, own, func(ctx context.Context, j int, reserve func(int) bool) error {
			return f.try(ctx, order[j], &all[order[j]], attempt, reserve)
		})
		pending = nil
		for j, i := range order {
			if all[i].settle(&results[j]) {
				pending = append(pending, i)
			}
		}
	}
}

// chooseAll chooses the replicas of the pending nodes, and returns those that have any. The first
// own of them need only the node's own agent. It overwrites pending.
func chooseAll(all []nodeQuery, pending []int) (order []int, own int) {
	order = pending[:0]
	var copies []int
	for _, i := range pending {
		r := &all[i]
		r.choose()
		switch {
		case r.fromCopy():
			copies = append(copies, i)
		case len(r.pieces) > 0:
			order = append(order, i)
		}
	}
	return append(order, copies...), len(order)
}

// choose chooses the agents of the next attempt.
func (r *nodeQuery) choose() {
	r.pieces = r.replicas.Choose(r.period)
	if r.probe != "" {
		if holder := r.replicas.Holder(r.probe); holder != "" {
			r.pieces = []agents.Piece{{Agent: holder, Period: r.period}}
		}
	}
	r.also = r.replicas.Supplements(r.period, r.pieces)
	if len(r.pieces) == 0 && len(r.also) > 0 { // The node has no samples of the period.
		r.pieces, r.also = []agents.Piece{{Agent: r.also[0], Period: r.period}}, r.also[1:]
	}
}

// addressee returns the agent against whose limits the attempt counts: the first holder, or else the
// node's own agent.
func (r *nodeQuery) addressee() string {
	for _, p := range r.pieces {
		if p.Agent != r.node {
			return p.Agent
		}
	}
	for _, agent := range r.also {
		if agent != r.node {
			return agent
		}
	}
	return r.node
}

// agents returns the agents of the current attempt.
func (r *nodeQuery) agents() []string {
	all := slices.Clone(r.also)
	for _, p := range r.pieces {
		all = append(all, p.Agent)
	}
	return all
}

// fromCopy reports whether any piece is on another node.
func (r *nodeQuery) fromCopy() bool { return r.addressee() != r.node }

// try makes one attempt. A response that overturns the choice of replicas is no failure of its agent.
func (f *Fleet) try(ctx context.Context, i int, r *nodeQuery, attempt attemptFunc, reserve func(int) bool) error {
	held := 0
	clock := func(ahead time.Duration) {
		if query.ClockIsOff(ahead, f.Resolution) {
			r.ahead = ahead
		}
	}
	readPlan := agents.ReadPlan{Pieces: r.pieces, Also: r.also, Retention: f.Retention(), Clock: clock, Check: r.check, Urgent: r.urgent || batch.Contains(ctx)}
	err := attempt(ctx, i, f.Via(readPlan), func(bytes int) bool { held += bytes; return reserve(bytes) })
	if r.corrected {
		reserve(-held)
		return nil
	}
	return err
}

// check implements [agents.ReadPlan.Check].
func (r *nodeQuery) check(agent string, stored period.Set) error {
	r.replicas.Observe(agent, stored)
	if !r.replicas.Suffice(r.period, r.pieces) {
		r.corrected = true
		return errCorrected
	}
	return nil
}

// settle records the result of an attempt, and reports whether to make another.
func (r *nodeQuery) settle(result *fanout.Result) (again bool) {
	r.asked = r.asked || result.Asked
	switch {
	case r.corrected:
		r.corrected = false
		r.corrections++
		if r.corrections > maxCorrections {
			r.abandoned = &fanout.Result{Outcome: coverage.Truncated, Err: errCorrected}
		}
	case result.Outcome == coverage.OK:
		return false
	case r.merged, result.Outcome == coverage.OverBudget, result.Outcome == coverage.Canceled:
		r.abandoned = result
	default:
		agent := r.addressee()
		if e, ok := errors.AsType[*agents.Error](result.Err); ok && slices.Contains(r.agents(), e.Node) {
			agent = e.Node
		}
		r.fail(agent, *result)
	}
	r.pieces, r.also = nil, nil
	r.steady = false
	return r.abandoned == nil
}

// fail records that an agent has not delivered. It is not chosen again.
func (r *nodeQuery) fail(agent string, result fanout.Result) {
	if r.failures == nil {
		r.failures = map[string]fanout.Result{}
	}
	r.failures[agent] = result
	r.asked = r.asked || result.Asked
	r.replicas.Fail(agent)
}
