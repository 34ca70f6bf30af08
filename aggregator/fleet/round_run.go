package fleet

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/missed"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A round no longer sends an operation that leastDeferrals nodes have deferred, if they are 1/deferralPart of its responses.
// Each further node would lose time with it.
const leastDeferrals, deferralPart = 8, 4

// A roundRun is a round that has been admitted.
type roundRun struct {
	fleet *Fleet
	calls []*call
	// distinct has one of each set of equal operations.
	distinct []*sharedOperation
	checker  *missed.Checker // nil unless an operation is checked
	// nodes and tasks are parallel.
	nodes []nodeQuery
	tasks [][]sharedTask
}

// A sharedOperation is an operation of a round, with the numbers of nodes that have responded to it and deferred it.
type sharedOperation struct {
	*seriesOperation
	responses, deferrals atomic.Int32
}

func (o *sharedOperation) isWithdrawn() bool {
	return o.deferrals.Load() >= max(leastDeferrals, o.responses.Load()/deferralPart)
}

// A sharedTask is a [task] in a round. There may be a million, so it has only indexes.
type sharedTask struct {
	call, operation, distinct uint16
	nodePeriod                int32
}

// newRoundRun returns the run of some calls. index is the result of [numberNodes].
func newRoundRun(ctx context.Context, calls []*call, index map[string]int) *roundRun {
	newest := calls[len(calls)-1].merging
	r := &roundRun{fleet: newest.fleet, calls: calls, nodes: make([]nodeQuery, len(index)), tasks: make([][]sharedTask, len(index))}
	known := newest.known
	var operations []*seriesOperation
	for _, c := range calls {
		known = known.withKinds(c.merging.known.kinds)
		operations = append(operations, c.operations...)
	}
	r.checker = r.fleet.newChecker(ctx, operations)
	for i, c := range calls {
		for j, p := range c.planned {
			next := sharedTask{call: uint16(i), operation: uint16(j), distinct: r.number(c.operations[j])}
			for k, t := range p.nodePeriods {
				at := index[t.Node]
				if r.tasks[at] == nil {
					r.nodes[at] = known.nodeQuery(t)
					c.merging.recallFailures(&r.nodes[at])
				}
				r.nodes[at].period = span(r.nodes[at].period, t.period())
				next.nodePeriod = int32(k)
				r.tasks[at] = append(r.tasks[at], next)
			}
		}
	}
	return r
}

// number returns the index of an operation among the distinct ones.
func (r *roundRun) number(o *seriesOperation) uint16 {
	i := slices.IndexFunc(r.distinct, func(other *sharedOperation) bool { return string(other.encoded) == string(o.encoded) })
	if i < 0 {
		i = len(r.distinct)
		r.distinct = append(r.distinct, &sharedOperation{seriesOperation: o})
	}
	return uint16(i)
}

func (r *roundRun) run(ctx context.Context, q *fanout.Query) {
	r.fleet.runAdmitted(ctx, q, r.nodes, inTransit(r.send))
	// No call waits for these agents again.
	failures := map[string]map[string]fanout.Result{}
	var anyServed, anyUnasked bool
	for i := range r.nodes {
		n := &r.nodes[i]
		own := n.failures[n.node]
		anyServed = anyServed || n.merged
		anyUnasked = anyUnasked || !n.asked && own.RanOutOfTime()
		maps.DeleteFunc(n.failures, func(_ string, result fanout.Result) bool { return result.RanOutOfTime() })
		if len(n.failures) > 0 {
			failures[n.node] = n.failures
		}
	}
	for _, c := range r.calls {
		c.update(func() error {
			c.merging.failures = failures
			c.cutShort = anyServed && anyUnasked
			return nil
		})
	}
}

// send is an [attemptFunc]. It fails only if the agent is down. Any other failure may be due to one of the calls.
func (r *roundRun) send(ctx context.Context, i int, via Agents, reserve func(int) bool) error {
	from, tasks := &r.nodes[i], r.tasks[i]
	req := from.newRequest(len(tasks))
	req.Shared = true
	indexes := slices.Repeat([]int{-1}, len(r.distinct)) // in the request
	for _, t := range tasks {
		if o := r.distinct[t.distinct]; indexes[t.distinct] < 0 && !o.isWithdrawn() {
			indexes[t.distinct] = o.appendTo(req)
		}
	}
	if len(req.Operations) == 0 {
		return nil
	}
	req.HasWholeLog = r.fleet.hasWholeLog(from.node, req)
	if r.checker != nil && req.ReadsScraped() {
		outage, omitted := r.checker.Outage(&from.replicas)
		if len(omitted) > 0 {
			return nil
		}
		req.Outage = outage
	}
	records := make([][][]byte, len(req.Operations))
	reply, err := via.Series(ctx, from.node, req, nil, reserve, func(operation int, found [][]byte) error {
		records[operation] = append(records[operation], cloneRecords(found)...)
		return nil
	})
	if err != nil {
		outcome := agents.Outcome(err)
		if outcome.SuggestsDown() || outcome == coverage.Canceled || outcome == coverage.Unauthorized {
			return err
		}
		return nil
	}
	reply.Ended = req.Ended
	from.merged = true
	from.steady = from.isSteady()
	r.count(indexes, reply.Deferred)
	d := delivery{reply: seriesReply{SeriesReply: &reply}}
	for _, t := range tasks {
		if sentAs := indexes[t.distinct]; sentAs >= 0 && !slices.Contains(reply.Deferred, sentAs) {
			d.from = *from
			r.calls[t.call].deliver(t, &d, sentAs, records[sentAs])
		}
	}
	return nil
}

// count records a response. indexes has the place of each distinct operation in the request, or -1.
func (r *roundRun) count(indexes, deferred []int) {
	for i, sentAs := range indexes {
		if sentAs < 0 {
			continue
		}
		r.distinct[i].responses.Add(1)
		if slices.Contains(deferred, sentAs) {
			r.distinct[i].deferrals.Add(1)
		}
	}
}

// cloneRecords replaces each record with a copy, and returns the slice.
func cloneRecords(records [][]byte) [][]byte {
	rest := slices.Concat(records...)
	for i, record := range records {
		records[i] = rest[:len(record)]
		rest = rest[len(record):]
	}
	return records
}
