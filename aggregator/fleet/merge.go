package fleet

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// An operation is a query whose responses are streams of records.
type operation struct {
	grant query.Grant
	selection
	// idle is set if no node has data for the operation, whatever the caller's rights.
	idle bool
	// kinds are those that the operation reads besides samples.
	kinds []copies.Kind
	// unwatched is the time that all nodes lack of the change logs.
	unwatched []coverage.Absence
	// report, if not nil, adds to the coverage of each counted node before its name is redacted. It may
	// remove the parts of the silence that do not concern the operation.
	report func(*coverage.Coverage, *nodeQuery, *query.Silence)
	// narrow, if not nil, then corrects the coverage of each node, which it receives alone. It is also called for
	// the nodes that are not counted, and for those of unplanned, which is sorted, that are no targets.
	narrow    func(*coverage.Coverage, *nodeQuery) error
	unplanned []string
}

// A task is the part of an operation that concerns one node.
type task struct {
	Target
	operation int        // an index
	end       int64      // see [query.Result.Ended]; 0 unless the node is gone for good
	vacancies period.Set // see [query.Result.Vacancies]
	deleted   period.Set // when its Node had been deleted; set only for an operation with narrow
}

// A recordsFunc sends the tasks of one node to via, and passes the records of each task to each,
// with its index. It returns the silence that the node reports. It must call each only
// once the response is whole.
type recordsFunc func(ctx context.Context, via Agents, tasks []task, reserve func(bytes int) bool, each agents.RecordsFunc) (query.Silence, error)

// merge runs operations in one fan-out, and returns the coverage of each. All operations of a node
// have the same sources. merge passes the records of each task to add, and serializes these calls. Only responses
// in transit count against the budget.
func (f *Fleet) merge(ctx context.Context, ops []operation, timeout time.Duration, request recordsFunc, add func(task, [][]byte) error) ([]coverage.Coverage, error) {
	known, timeout, err := f.topology(ctx, timeout)
	if err != nil {
		return nil, err
	}
	for _, op := range ops {
		known.kinds = append(known.kinds, op.kinds...)
	}
	known.kinds = slices.Compact(slices.Sorted(slices.Values(known.kinds)))
	plans := make([]plan, len(ops))
	for i, op := range ops {
		if op.grant.Empty() {
			continue
		}
		if plans[i], err = f.plan(ctx, known, op.grant, op.selection, timeout); err != nil {
			return nil, err
		}
		plans[i].shareTargets(plans[:i])
		timeout = plans[i].timeout
	}
	index := numberNodes(plans)
	begin := f.admissionFor(ctx, nodePeriods(plans, index)...)
	run, err := f.admit(ctx, begin, len(index), timeout)
	if err != nil {
		return nil, err
	}
	all := make([]nodeQuery, len(index))
	tasks := make([][]task, len(index)) // of each node
	for i := range plans {
		for _, t := range plans[i].targets {
			at := index[t.Node]
			if tasks[at] == nil {
				all[at] = known.nodeQuery(t)
			}
			r := &all[at]
			r.period = span(r.period, t.period())
			next := task{Target: t, operation: i, end: r.sources.End(), vacancies: r.sources.Vacancies()}
			if ops[i].narrow != nil {
				next.deleted = r.sources.Deleted()
			}
			tasks[at] = append(tasks[at], next)
		}
	}
	var mu sync.Mutex
	silences := make([]query.Silence, len(all))
	release, err := run(all, func(ctx context.Context, i int, via Agents, reserve func(int) bool) error {
		held := 0
		count := func(bytes int) bool { held += bytes; return reserve(bytes) }
		defer func() { reserve(-held) }()
		silence, err := request(ctx, via, tasks[i], count, func(j int, records [][]byte) error {
			t := tasks[i][j]
			if !ops[t.operation].where.Match(model.NodeLabel, t.Node) { // see [query.Grant.Routing]
				return nil
			}
			all[i].merged = true
			mu.Lock()
			defer mu.Unlock()
			return add(t, records)
		})
		if err == nil {
			silences[i] = silence
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	release()
	covered := make([]coverage.Coverage, len(ops))
	results := nodeResults{fleet: f, known: known, index: index, all: all, silences: silences}
	for i := range plans {
		covered[i], err = results.coverage(&ops[i], &plans[i])
		if err != nil {
			return nil, err
		}
	}
	return covered, nil
}

// nodeResults holds the state of each node after the fan-out of [Fleet.merge].
type nodeResults struct {
	fleet    *Fleet
	known    topology
	index    map[string]int // into all and silences
	all      []nodeQuery
	silences []query.Silence
}

// coverage returns the coverage of an operation.
func (r *nodeResults) coverage(op *operation, p *plan) (coverage.Coverage, error) {
	c := p.coverage()
	c.Unwatched = op.unwatched
	if op.narrow == nil {
		for _, t := range p.targets {
			r.report(&c, op, t)
		}
	} else if err := r.reportNarrowed(&c, op, p); err != nil {
		return c, err
	}
	if !op.idle {
		op.grant.Redact(&c)
	}
	return c, nil
}

// report adds a target to a coverage.
func (r *nodeResults) report(c *coverage.Coverage, op *operation, t Target) {
	at := r.index[t.Node]
	counted, whole := r.all[at].report(c, t)
	silence := r.silences[at]
	silence.Gaps = r.all[at].sources.Gaps(t.period(), r.fleet.Resolution, silence.Gaps)
	if counted && op.report != nil {
		op.report(c, &r.all[at], &silence)
	}
	if whole {
		silence.Record(c, t.Node, &query.Request{Query: model.Query{From: t.From, To: t.To}, AnyDelay: op.anyDelay})
	}
}

// reportNarrowed adds the targets and the unplanned nodes of an operation with narrow to a coverage.
func (r *nodeResults) reportNarrowed(c *coverage.Coverage, op *operation, p *plan) error {
	if op.grant.Empty() {
		return nil
	}
	planned := make([]bool, len(op.unplanned))
	var ofNode coverage.Coverage
	for _, t := range p.targets {
		if i, ok := slices.BinarySearch(op.unplanned, t.Node); ok {
			planned[i] = true
		}
		ofNode = coverage.Coverage{Nodes: ofNode.Nodes[:0]}
		r.report(&ofNode, op, t)
		if err := op.narrow(&ofNode, &r.all[r.index[t.Node]]); err != nil {
			return err
		}
		c.Add(&ofNode)
	}
	for i, node := range op.unplanned {
		if planned[i] {
			continue
		}
		ofNode = coverage.Coverage{}
		if err := op.narrow(&ofNode, new(r.known.nodeQuery(Target{Node: node}))); err != nil {
			return err
		}
		c.Add(&ofNode)
	}
	return nil
}

// numberNodes numbers the nodes of some plans, from 0.
func numberNodes(plans []plan) map[string]int {
	index := map[string]int{}
	for i := range plans {
		for _, t := range plans[i].targets {
			if _, ok := index[t.Node]; !ok {
				index[t.Node] = len(index)
			}
		}
	}
	return index
}

// nodePeriods returns the period that spans the targets of each node. index is the result of [numberNodes].
func nodePeriods(plans []plan, index map[string]int) []period.Period {
	periods := make([]period.Period, len(index))
	for i := range plans {
		for _, t := range plans[i].targets {
			at := index[t.Node]
			if periods[at] == (period.Period{}) {
				periods[at] = t.period()
			}
			periods[at] = span(periods[at], t.period())
		}
	}
	return periods
}

// span returns the shortest period that contains a and b.
func span(a, b period.Period) period.Period {
	return period.Period{From: min(a.From, b.From), To: max(a.To, b.To)}
}
