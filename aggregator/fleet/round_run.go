package fleet

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/missed"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A round no longer sends an operation that leastDeferrals nodes have deferred, if they are 1/deferralPart of its responses.
// Each further node would lose time with it.
const leastDeferrals, deferralPart = 8, 4

// A roundPlan has what a round shares with the repetition of its slow tasks.
type roundPlan struct {
	fleet *Fleet
	calls []*call
	known topology
	// distinct has one of each set of equal operations.
	distinct []*sharedOperation
	checker  *missed.Checker // nil unless an operation is checked
}

// A roundRun is a round that has been admitted, or the repetition of its slow tasks.
type roundRun struct {
	*roundPlan
	isRepeated bool
	lists      operationLists
	// nodes, tasks and slow are parallel. slow has the tasks for which a node had no time.
	nodes       []nodeQuery
	tasks, slow [][]sharedTask
}

// A sharedOperation is an operation of a round, with the numbers of nodes that have responded to it and deferred it.
type sharedOperation struct {
	*seriesOperation
	responses, deferrals atomic.Int32
	// isSlow is set once a node has had no time for it.
	isSlow atomic.Bool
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
	r := &roundRun{roundPlan: &roundPlan{fleet: newest.fleet, calls: calls, known: newest.known}}
	r.resize(len(index))
	var operations []*seriesOperation
	for _, c := range calls {
		r.known = r.known.withKinds(c.merging.known.kinds)
		operations = append(operations, c.operations...)
	}
	r.checker = r.fleet.newChecker(ctx, operations)
	for _, i := range trustedFirst(calls) {
		c := calls[i]
		for j, p := range c.planned {
			next := sharedTask{call: uint16(i), operation: uint16(j), distinct: r.number(c.operations[j])}
			for k, t := range p.nodePeriods {
				next.nodePeriod = int32(k)
				r.add(index[t.Node], next)
			}
		}
	}
	return r
}

// trustedFirst returns the indexes of some calls, with the calls of tenants last. An agent runs operations in order until its time is up.
func trustedFirst(calls []*call) []int {
	var trusted, confined []int
	for i, c := range calls {
		if c.isOfTenant() {
			confined = append(confined, i)
		} else {
			trusted = append(trusted, i)
		}
	}
	return append(trusted, confined...)
}

func (r *roundRun) resize(nodes int) {
	r.nodes = make([]nodeQuery, nodes)
	r.tasks = make([][]sharedTask, nodes)
	r.slow = make([][]sharedTask, nodes)
}

// add adds a task to the node with an index.
func (r *roundRun) add(at int, t sharedTask) {
	c := r.calls[t.call]
	nodePeriod := &c.planned[t.operation].nodePeriods[t.nodePeriod]
	if r.tasks[at] == nil {
		r.nodes[at] = r.known.nodeQuery(*nodePeriod)
		c.merging.recallFailures(&r.nodes[at])
	}
	r.nodes[at].period = span(r.nodes[at].period, nodePeriod.period())
	r.tasks[at] = append(r.tasks[at], t)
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
	var anyServed, anyLate bool
	for i := range r.nodes {
		n := &r.nodes[i]
		own := n.failures[n.node]
		anyServed = anyServed || n.merged
		anyLate = anyLate || own.RanOutOfTime()
		maps.DeleteFunc(n.failures, func(_ string, result fanout.Result) bool { return result.RanOutOfTime() })
		if len(n.failures) > 0 {
			failures[n.node] = n.failures
		}
	}
	for _, c := range r.calls {
		c.update(func() error {
			c.merging.failures = failures
			c.cutShort = anyServed && anyLate
			return nil
		})
	}
}

// send is an [attemptFunc]. It fails only if the agent is down. Any other failure may be due to one of the calls.
func (r *roundRun) send(ctx context.Context, i int, via Agents, reserve func(int) bool) error {
	from, tasks := &r.nodes[i], r.tasks[i]
	list := r.operationsFor(tasks)
	indexes := list.indexes
	if len(list.Operations) == 0 {
		r.slow[i] = r.slowTasks(tasks, indexes, nil)
		return nil
	}
	req := from.newRequest(0)
	req.Operations = list.Operations
	req.Encoded = list.Encoded
	req.Standing = list.Standing
	req.Shared = true
	if r.isRepeated {
		req.Repeated = r.countRepeated(tasks, list)
		req.RepeatedFor = timeLeftOf(ctx) - responseTime // The fan-out gives one node only a part of the repetition's time.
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
	r.count(indexes, &reply.Report)
	r.slow[i] = r.slowTasks(tasks, indexes, &reply.Report)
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
func (r *roundRun) count(indexes []int, report *eval.Report) {
	for i, sentAs := range indexes {
		if sentAs < 0 {
			continue
		}
		r.distinct[i].responses.Add(1)
		if isSlow(report, sentAs) {
			r.distinct[i].isSlow.Store(true)
		}
		if slices.Contains(report.Deferred, sentAs) {
			r.distinct[i].deferrals.Add(1)
		}
	}
}

// isSlow reports whether a node has deferred the operation with an index for lack of time.
func isSlow(report *eval.Report, operation int) bool {
	return slices.Contains(report.Slow, operation) && slices.Contains(report.Deferred, operation)
}

// slowTasks returns the tasks for which a node had no time, and the tasks that were withdrawn because other nodes had none. indexes
// is as for [roundRun.count]. report is nil if all were withdrawn.
func (r *roundRun) slowTasks(tasks []sharedTask, indexes []int, report *eval.Report) (slow []sharedTask) {
	for _, t := range tasks {
		sentAs := indexes[t.distinct]
		wasSlowHere := sentAs >= 0 && isSlow(report, sentAs)
		wasSlowElsewhere := sentAs < 0 && r.distinct[t.distinct].isSlow.Load()
		if wasSlowHere || wasSlowElsewhere {
			slow = append(slow, t)
		}
	}
	return slow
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
