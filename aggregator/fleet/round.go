package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// maxRoundWeight limits the operations of a round, so that agents accept any request of it; see [call.weight].
const maxRoundWeight = eval.MaxPatternSize

// A round sends the operations of several calls to each node in one request, and equal ones once. It chooses the sources of
// each node once. Each call then sends its own requests for what remains: nodes that no single agent can serve, and
// operations that an agent has deferred.
type round struct {
	calls []*call
	// period, operations and weight are those of all calls.
	period             period.Period
	operations, weight int
}

// accepts reports whether a call fits into a round that has others. Agents have a queue for each length of period, so a
// long operation must not take short ones with it.
func (r *round) accepts(c *call) bool {
	length := lengthOf(span(r.period, c.period))
	hasRoom := r.operations+len(c.operations) <= eval.MaxOperations && r.weight+c.weight <= maxRoundWeight
	return hasRoom && length == lengthOf(r.period) && length == lengthOf(c.period)
}

type length int

const (
	short length = iota
	medium
	long
)

func lengthOf(p period.Period) length {
	switch seconds := p.To - p.From; {
	case seconds > wire.LongSeconds:
		return long
	case seconds > wire.MediumSeconds:
		return medium
	}
	return short
}

func (r *round) add(c *call) {
	if len(r.calls) == 0 {
		r.period = c.period
	}
	r.calls = append(r.calls, c)
	r.period = span(r.period, c.period)
	r.operations += len(c.operations)
	r.weight += c.weight
}

// run sends the requests, and then lets all calls continue.
func (r *round) run(ctx context.Context, begin admission, timeout time.Duration) {
	defer func() {
		for _, c := range r.calls {
			close(c.done)
		}
	}()
	if len(r.calls) == 1 {
		return
	}
	var plans []plan
	for _, c := range r.calls {
		plans = append(plans, c.planned...)
	}
	index := numberNodes(plans)
	q, err := begin(ctx, len(index), timeout)
	if err != nil {
		for _, c := range r.calls {
			c.update(func() error { return err })
		}
		return
	}
	defer q.End()
	newRoundRun(r.calls, index).run(ctx, q)
}

// A roundRun is a round that has been admitted.
type roundRun struct {
	fleet *Fleet
	calls []*call
	// distinct has one of each set of equal operations.
	distinct []*seriesOperation
	scrapes  *scrapes // nil unless an operation is checked
	// nodes and tasks are parallel.
	nodes []nodeQuery
	tasks [][]sharedTask
}

// A sharedTask is a [task] in a round. There may be a million, so it has only indexes.
type sharedTask struct {
	call, operation, distinct uint16
	target                    int32
}

// newRoundRun returns the run of some calls. index is the result of [numberNodes].
func newRoundRun(calls []*call, index map[string]int) *roundRun {
	newest := calls[len(calls)-1].merging
	r := &roundRun{fleet: newest.fleet, calls: calls, nodes: make([]nodeQuery, len(index)), tasks: make([][]sharedTask, len(index))}
	known := newest.known
	var operations []*seriesOperation
	for _, c := range calls {
		known = known.withKinds(c.merging.known.kinds)
		operations = append(operations, c.operations...)
	}
	r.scrapes = r.fleet.readScrapes(operations)
	for i, c := range calls {
		for j, p := range c.planned {
			next := sharedTask{call: uint16(i), operation: uint16(j), distinct: r.number(c.operations[j])}
			for k, t := range p.targets {
				at := index[t.Node]
				if r.tasks[at] == nil {
					r.nodes[at] = known.nodeQuery(t)
				}
				r.nodes[at].period = span(r.nodes[at].period, t.period())
				next.target = int32(k)
				r.tasks[at] = append(r.tasks[at], next)
			}
		}
	}
	return r
}

// number returns the index of an operation among the distinct ones.
func (r *roundRun) number(o *seriesOperation) uint16 {
	i := slices.IndexFunc(r.distinct, func(other *seriesOperation) bool { return string(other.encoded) == string(o.encoded) })
	if i < 0 {
		i = len(r.distinct)
		r.distinct = append(r.distinct, o)
	}
	return uint16(i)
}

func (r *roundRun) run(ctx context.Context, q *fanout.Query) {
	r.fleet.runAdmitted(ctx, q, r.nodes, inTransit(r.send))
	// No call waits for these agents again.
	failures := map[string]map[string]fanout.Result{}
	for i := range r.nodes {
		if n := &r.nodes[i]; len(n.failures) > 0 {
			failures[n.node] = n.failures
		}
	}
	for _, c := range r.calls {
		c.update(func() error {
			c.merging.failures = failures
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
		if indexes[t.distinct] < 0 {
			indexes[t.distinct] = r.distinct[t.distinct].appendTo(req)
		}
	}
	if r.scrapes != nil && req.ReadsScraped() {
		outage, omitted := r.scrapes.outage(from.node, from.sources.Deleted())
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
		if outcome := agents.Outcome(err); isOutage(outcome) || outcome == coverage.Canceled {
			return err
		}
		return nil
	}
	reply.Ended = req.Ended
	from.merged = true
	d := delivery{reply: seriesReply{SeriesReply: &reply}}
	for _, t := range tasks {
		if sentAs := indexes[t.distinct]; !slices.Contains(reply.Deferred, sentAs) {
			d.from = *from
			r.calls[t.call].deliver(t, &d, sentAs, records[sentAs])
		}
	}
	return nil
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
