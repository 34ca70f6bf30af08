package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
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
	// report, if not nil, adds to the coverage of each counted node before its name is redacted. It returns the
	// part of the sample gaps that concerns the operation.
	report func(*coverage.Coverage, *nodeQuery, query.SampleGaps) query.SampleGaps
	// narrow, if not nil, then corrects the coverage of each node, which it receives alone. It is also called for
	// the nodes that are not counted, and for the nodes in unplanned, which is sorted, that the plan lacks.
	narrow    func(*coverage.Coverage, *nodeQuery) error
	unplanned []string
}

// A task is the part of an operation that concerns one node.
type task struct {
	*NodePeriod
	operation int // an index
}

// A tasksFunc sends the tasks of one node to via, and adds their records to the results. It returns the sample gaps that the
// node reports. It must add records only once the response is whole, and then set [nodeQuery.merged]. It is called concurrently.
type tasksFunc func(ctx context.Context, via Agents, from *nodeQuery, tasks []task, reserve func(bytes int) bool) (query.SampleGaps, error)

// A merging runs some operations in one fan-out. All operations of a node have the same replicas.
type merging struct {
	fleet *Fleet
	known topology
	// ops, plans and covered are parallel. A plan has the node periods that are not in the coverage yet.
	ops     []operation
	plans   []plan
	covered []coverage.Coverage
	timeout time.Duration
	// failures has, by node, the agents that have already failed.
	failures map[string]map[string]fanout.Result
	ofNode   coverage.Coverage // a buffer
}

// planMerging plans some operations.
func (f *Fleet) planMerging(ctx context.Context, ops []operation, timeout time.Duration) (_ *merging, err error) {
	m := &merging{fleet: f, ops: ops, plans: make([]plan, len(ops)), covered: make([]coverage.Coverage, len(ops))}
	m.known, m.timeout, err = f.topology(ctx, timeout)
	if err != nil {
		return nil, err
	}
	for _, op := range ops {
		m.known = m.known.withKinds(op.kinds)
	}
	for i := range ops {
		op, p := &ops[i], &m.plans[i]
		if op.grant.Empty() {
			op.unplanned = nil
			continue
		}
		*p, err = f.plan(ctx, m.known, op.grant, op.selection, m.timeout)
		if err != nil {
			return nil, err
		}
		p.shareNodePeriods(m.plans[:i])
		m.timeout = p.timeout
		op.unplanned = withoutPlanned(op.unplanned, p.nodePeriods)
	}
	return m, nil
}

// withoutPlanned returns the sorted nodes without the ones that have a node period.
func withoutPlanned(nodes []string, nodePeriods []NodePeriod) (rest []string) {
	planned := make([]bool, len(nodes))
	for _, t := range nodePeriods {
		if i, ok := slices.BinarySearch(nodes, t.Node); ok {
			planned[i] = true
		}
	}
	for i, node := range nodes {
		if !planned[i] {
			rest = append(rest, node)
		}
	}
	return rest
}

// run sends the remaining node periods, and returns the coverage of each operation. Only responses in transit count against the budget.
func (m *merging) run(ctx context.Context, send tasksFunc) ([]coverage.Coverage, error) {
	index := numberNodes(m.plans)
	begin := m.fleet.admissionFor(ctx, spansByNode(m.plans, index)...)
	run, err := m.fleet.admit(ctx, begin, len(index), m.timeout)
	if err != nil {
		return nil, err
	}
	all, tasks := m.tasks(index)
	gapsByNode := make([]query.SampleGaps, len(all))
	release, err := run(all, inTransit(func(ctx context.Context, i int, via Agents, reserve func(int) bool) error {
		sampleGaps, err := send(ctx, via, &all[i], tasks[i], reserve)
		if err == nil {
			gapsByNode[i] = sampleGaps
		}
		return err
	}))
	if err != nil {
		return nil, err
	}
	release()
	for i := range all {
		for _, t := range tasks[i] {
			if err := m.report(t, &all[i], gapsByNode[i]); err != nil {
				return nil, err
			}
		}
	}
	for i := range m.ops {
		if err := m.finish(i); err != nil {
			return nil, err
		}
	}
	return m.covered, nil
}

// inTransit returns an attempt that releases its bytes when it ends.
func inTransit(attempt attemptFunc) attemptFunc {
	return func(ctx context.Context, i int, via Agents, reserve func(int) bool) error {
		held := 0
		defer func() { reserve(-held) }()
		return attempt(ctx, i, via, func(bytes int) bool {
			held += bytes
			return reserve(bytes)
		})
	}
}

// tasks returns the state and the tasks of each node. index is the result of [numberNodes].
func (m *merging) tasks(index map[string]int) (all []nodeQuery, tasks [][]task) {
	all = make([]nodeQuery, len(index))
	tasks = make([][]task, len(index))
	for i, p := range m.plans {
		for j, t := range p.nodePeriods {
			at := index[t.Node]
			if tasks[at] == nil {
				all[at] = m.known.nodeQuery(t)
				m.recallFailures(&all[at])
			}
			all[at].period = span(all[at].period, t.period())
			tasks[at] = append(tasks[at], task{&p.nodePeriods[j], i})
		}
	}
	return all, tasks
}

// recallFailures keeps a node's query from waiting for the agents that have failed in a round.
func (m *merging) recallFailures(n *nodeQuery) {
	for agent, result := range m.failures[n.node] {
		n.fail(agent, result)
	}
}

// report adds a task that has run to the coverage of its operation.
func (m *merging) report(t task, from *nodeQuery, sampleGaps query.SampleGaps) error {
	op := &m.ops[t.operation]
	c := &m.ofNode
	*c = coverage.Coverage{Nodes: c.Nodes[:0]}
	counted, whole := from.report(c, *t.NodePeriod)
	sampleGaps.Gaps = from.replicas.Gaps(t.period(), m.fleet.Resolution, sampleGaps.Gaps)
	if counted && op.report != nil {
		sampleGaps = op.report(c, from, sampleGaps)
	}
	if whole {
		sampleGaps.Record(c, t.Node, &query.Request{Query: model.Query{From: t.From, To: t.To}, AnyDelay: op.anyDelay})
	}
	if op.narrow != nil {
		if err := op.narrow(c, from); err != nil {
			return err
		}
	}
	m.covered[t.operation].Add(c)
	return nil
}

// finish adds what does not depend on node periods to the coverage of an operation, and redacts it.
func (m *merging) finish(operation int) error {
	op := &m.ops[operation]
	c := m.plans[operation].coverage()
	c.Unwatched = op.unwatched
	c.Add(&m.covered[operation])
	for _, node := range op.unplanned {
		var ofNode coverage.Coverage
		if err := op.narrow(&ofNode, new(m.known.nodeQuery(NodePeriod{Node: node}))); err != nil {
			return err
		}
		c.Add(&ofNode)
	}
	slices.Sort(c.Nodes) // Each union would sort a copy.
	if !op.idle {
		op.grant.Redact(&c)
	}
	m.covered[operation] = c
	return nil
}

// numberNodes numbers the nodes of some plans, from 0.
func numberNodes(plans []plan) map[string]int {
	index := map[string]int{}
	for i := range plans {
		for _, t := range plans[i].nodePeriods {
			if _, ok := index[t.Node]; !ok {
				index[t.Node] = len(index)
			}
		}
	}
	return index
}

// spansByNode returns the period that spans the node periods of each node. index is the result of [numberNodes].
func spansByNode(plans []plan, index map[string]int) []period.Period {
	periods := make([]period.Period, len(index))
	for i := range plans {
		for _, t := range plans[i].nodePeriods {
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
