package fleet

import (
	"context"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// An admission starts a query in one share of the fan-out.
type admission interface {
	Begin(ctx context.Context, nodes int, timeout time.Duration) (*fanout.Query, error)
}

// An execution is the outcome of running an operation on all targets.
type execution struct {
	results  []fanout.Result // in the order of the targets
	coverage coverage.Coverage
	// release returns the bytes of the responses to the budget. It must be called.
	release func()
}

// run calls op concurrently, at most once for each target. It fails only if the query is not
// admitted. A target that fails is reported in the coverage.
func run(ctx context.Context, share admission, targets []Target, timeout time.Duration, op fanout.RequestFunc) (execution, error) {
	q, err := share.Begin(ctx, len(targets), timeout)
	if err != nil {
		return execution{}, err
	}
	agents := make([]string, len(targets))
	for i, t := range targets {
		agents[i] = t.Agent
	}
	results := q.Do(ctx, agents, op)
	return execution{results, fanout.Coverage(nodesOf(targets), results), q.End}, nil
}

// An operation is a query whose responses are streams of records.
type operation struct {
	grant query.Grant
	selection
}

// A task is the part of an operation that one target serves.
type task struct {
	Target
	operation int // an index
}

// A recordsFunc sends tasks of one node to their agent, and passes each record of the response to
// each, with the index of its task. It returns the silence that the node reports.
type recordsFunc func(ctx context.Context, tasks []task, take func(bytes int) bool, each func(int, []byte) error) (query.Silence, error)

// merge runs operations in one fan-out, and returns the coverage of each. A node that fails is
// missing from all of its operations. merge passes each record to add, and serializes these calls.
// Only responses in transit count against the budget.
func (f *Fleet) merge(ctx context.Context, ops []operation, timeout time.Duration, request recordsFunc, add func(task, []byte) error) ([]coverage.Coverage, error) {
	var targets []Target // of all operations, without periods
	var tasks [][]task   // of each target
	index := map[Target]int{}
	plans := make([]plan, len(ops))
	for i, op := range ops {
		if op.grant.Empty() {
			continue
		}
		var err error
		if plans[i], err = f.plan(ctx, op.grant, op.selection, timeout); err != nil {
			return nil, err
		}
		timeout = plans[i].timeout
		for _, t := range plans[i].targets {
			at, ok := index[t.route()]
			if !ok {
				at, index[t.route()] = len(targets), len(targets)
				targets, tasks = append(targets, t.route()), append(tasks, nil)
			}
			tasks[at] = append(tasks[at], task{t, i})
		}
	}
	var mu sync.Mutex
	silences := make([]query.Silence, len(targets))
	e, err := run(ctx, f.Fanout, targets, timeout, func(ctx context.Context, i int, take func(int) bool) (err error) {
		held := 0
		count := func(bytes int) bool { held += bytes; return take(bytes) }
		defer func() { take(-held) }()
		silences[i], err = request(ctx, tasks[i], count, func(j int, record []byte) error {
			t := tasks[i][j]
			if !ops[t.operation].where.Match(model.NodeLabel, t.Node) { // see [query.Grant.Routing]
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			return add(t, record)
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	e.release()
	covered := make([]coverage.Coverage, len(ops))
	for i, p := range plans {
		results := make([]fanout.Result, len(p.targets))
		for j, t := range p.targets {
			results[j] = e.results[index[t.route()]]
		}
		covered[i] = fanout.Coverage(nodesOf(p.targets), results)
		period := query.Request{AnyDelay: ops[i].anyDelay}
		for j, t := range p.targets {
			if period.From, period.To = t.From, t.To; results[j].Outcome == coverage.OK {
				silences[index[t.route()]].Record(&covered[i], t.Node, &period)
			}
		}
		ops[i].grant.Redact(&covered[i])
	}
	return covered, nil
}

// route returns the target without its period.
func (t Target) route() Target { return Target{Node: t.Node, Agent: t.Agent} }
