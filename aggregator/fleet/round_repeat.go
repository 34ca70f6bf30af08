package fleet

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// An overloaded node has no time for many operations. If each became a request of its own, the node would have still more work. So it
// gets one further request with all of them, and counts as missing for those that are too slow again.

// responseTime is the part of a repeated request's time that an agent leaves for its response. The agent checks its time only
// between two steps, and a step may take up to a node timeout.
const responseTime = fanout.DefaultNodeTimeout + 500*time.Millisecond

var errOverloaded = errors.New("its agent had no time for the query; the node is overloaded, or the rules are too slow")

// finish repeats the slow tasks of a round of rules, and releases its calls.
//
// All calls wait for the nodes with a trusted rule's task, so that their next operations share a round again. The other nodes
// follow, and only the tenants' calls with a task there wait for them. An extra request is not repeated; see [round.extra].
func (r *roundRun) finish(ctx context.Context, begin admission, extra map[string]bool) {
	r.markDelayed()
	var forTrusted, forTenants []int
	for i, tasks := range r.slow {
		switch {
		case len(tasks) > 0 && extra[r.nodes[i].node]:
			r.reportUnserved(i)
		case len(tasks) < 2: // One task takes one request anyway, and has more time in its own.
		case r.calls[tasks[0].call].isOfTenant():
			forTenants = append(forTenants, i)
		default:
			forTrusted = append(forTrusted, i)
		}
	}
	timeout := timeLeftOf(ctx) / 3 // A few nodes must leave the others time for the next round.
	if len(forTrusted) > len(r.nodes)/2 {
		timeout = timeLeftOf(ctx) * 9 / 10 // The fan-out gives each node only nine tenths of this.
	}
	r.repeat(ctx, begin, timeout, forTrusted)
	waiting := r.slowCalls(forTenants)
	releaseCalls(slices.DeleteFunc(slices.Clone(r.calls), func(c *call) bool { return slices.Contains(waiting, c) }))
	r.repeat(ctx, begin, min(roundTimeoutOf(ctx), timeLeftOf(ctx)*4/5), forTenants)
	releaseCalls(waiting)
}

// markDelayed marks the queries of the tenants' calls that have a slow task.
func (r *roundRun) markDelayed() {
	for _, c := range r.slowCalls(indexes(r.nodes)) {
		if c.isOfTenant() {
			c.pace().isDelayed.Store(true)
		}
	}
}

// timeLeftOf returns the time until the deadline of a batch or of a request. Without one, it returns the time of the shortest batch.
func timeLeftOf(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline)
	}
	return minRoundTimeout * 9 / 4
}

// slowCalls returns the calls with a slow task on the nodes with some indexes.
func (r *roundRun) slowCalls(nodes []int) (calls []*call) {
	hasSlowTask := make([]bool, len(r.calls))
	for _, i := range nodes {
		for _, t := range r.slow[i] {
			hasSlowTask[t.call] = true
		}
	}
	for i, c := range r.calls {
		if hasSlowTask[i] {
			calls = append(calls, c)
		}
	}
	return calls
}

// repeat sends the slow tasks of the nodes with some indexes once more.
func (r *roundRun) repeat(ctx context.Context, begin admission, timeout time.Duration, nodes []int) {
	if len(nodes) == 0 {
		return
	}
	guardCalls(r.slowCalls(nodes), func() error {
		q, err := begin(ctx, len(nodes), timeout)
		if err != nil {
			return err
		}
		defer q.End()
		again := &roundRun{roundPlan: r.roundPlan, isRepeated: true}
		again.resize(len(nodes))
		for at, i := range nodes {
			for _, t := range r.slow[i] {
				again.add(at, t)
			}
		}
		r.fleet.runAdmitted(ctx, q, again.nodes, inTransit(again.send))
		for at := range again.nodes {
			again.reportUnserved(at)
		}
		return nil
	})
}

// reportUnserved reports a node as missing for the tasks that its last request had no time for. If its agents have failed, that concerns all tasks.
func (r *roundRun) reportUnserved(i int) {
	from := r.nodes[i]
	unserved := r.slow[i]
	switch {
	case from.merged, len(unserved) > 0: // The node has received no request if all its tasks were withdrawn.
		from.merged = true
		from.settle(&fanout.Result{Outcome: coverage.Timeout, Err: errOverloaded, Asked: true})
	case len(from.failures) > 0 && len(from.pieces) == 0:
		unserved = r.tasks[i]
	}
	from.merged = false
	for _, t := range unserved {
		r.calls[t.call].reportUndelivered(t, from)
	}
}

// reportUndelivered adds a node that has not delivered a task to the call's coverage. The call sends no request for it.
func (c *call) reportUndelivered(t sharedTask, from nodeQuery) {
	operation := int(t.operation)
	c.update(func() error {
		from.replicas.SetKinds(c.merging.known.kinds)
		c.served[operation][t.nodePeriod] = true
		return c.merging.report(task{&c.planned[operation].nodePeriods[t.nodePeriod], operation}, &from, query.SampleGaps{})
	})
}

// countRepeated returns the value of [eval.Request.Repeated] for a node's tasks. A tenant's operation gets no more time in a request
// for which trusted rules wait.
func (r *roundRun) countRepeated(tasks []sharedTask, list *operationList) (count int) {
	for _, t := range tasks {
		if !r.calls[t.call].isOfTenant() {
			count = max(count, list.indexes[t.distinct]+1)
		}
	}
	if count == 0 {
		return len(list.Operations)
	}
	return count
}
