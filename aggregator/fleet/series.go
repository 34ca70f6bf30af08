package fleet

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Series runs the operation of each merger on the labelled series of the nodes, adds their records to
// it, and returns the outcome of each. A node receives all of its operations in one request.
//
// A series with a namespace is visible to a caller who may see the pods there, and any other to one who
// may see nodes. Data outside the scope has no series, even if an operation names it.
func (s *Scoped) Series(ctx context.Context, mergers []*eval.Merger, timeout time.Duration) ([]eval.Outcome, error) {
	if len(mergers) == 0 {
		return nil, nil
	}
	run := seriesRun{outcomes: make([]eval.Outcome, len(mergers)), replies: map[string]seriesReply{}}
	for _, m := range mergers {
		o := m.Operation()
		o.Scope, o.Sources = eval.Scope{}, nil
		run.operations = append(run.operations, o)
	}
	if err := (&eval.Request{Operations: run.operations}).Validate(); err != nil {
		return nil, query.Errorf(query.Invalid, "nodes cannot run the query: %v", err)
	}
	ops, leftOut := make([]operation, len(mergers)), make([][]string, len(mergers))
	for i := range ops {
		var err error
		if ops[i], leftOut[i], err = s.scopeSeries(ctx, &run.operations[i]); err != nil {
			return nil, err
		}
		ops[i].report = func(c *coverage.Coverage, from *nodeQuery, silence *query.Silence) {
			run.report(i, ops[i].where, c, from, silence)
		}
	}
	var fatal error
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	covered, err := s.fleet.merge(ctx, ops, timeout, run.request, func(t task, record []byte) error {
		if !run.operations[t.operation].Permits(record) {
			return nil
		}
		m := mergers[t.operation]
		err := m.Add(record)
		if fatal = cmp.Or(fatal, m.Err()); fatal != nil {
			stop()
		}
		return err
	})
	if err = cmp.Or(err, fatal); err != nil {
		return nil, err
	}
	for i := range run.outcomes {
		o := &run.outcomes[i]
		if o.Coverage = covered[i]; len(leftOut[i]) > 0 {
			o.Coverage.LeftOut = leftOut[i]
		}
		slices.Sort(o.Skipped)
	}
	return run.outcomes, nil
}

// A seriesRun is one call of [Scoped.Series].
type seriesRun struct {
	operations []eval.Operation // within the scope
	outcomes   []eval.Outcome

	mu      sync.Mutex
	replies map[string]seriesReply // by node
}

// A seriesReply is the reply of a node to its tasks.
type seriesReply struct {
	agents.SeriesReply
	tasks []task
}

// request is a [recordsFunc].
func (r *seriesRun) request(ctx context.Context, via Agents, tasks []task, take func(int) bool, each func(int, []byte) error) (query.Silence, error) {
	req := eval.Request{Operations: make([]eval.Operation, len(tasks)), Ended: tasks[0].end}
	for i, t := range tasks {
		req.Operations[i] = r.operations[t.operation]
	}
	reply, err := via.Series(ctx, tasks[0].Node, &req, take, each)
	if err != nil {
		return query.Silence{}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replies[tasks[0].Node] = seriesReply{reply, tasks}
	return reply.Silence, nil
}

// report adds the sources of a node to the outcome of an operation. The coverage also describes the
// nodes that where excludes; see [query.Grant.Routing].
func (r *seriesRun) report(operation int, where *model.Selector, c *coverage.Coverage, from *nodeQuery, silence *query.Silence) {
	reply, ok := r.replies[from.node]
	if !ok || len(from.pieces) == 0 {
		return
	}
	o, outcome := &r.operations[operation], &r.outcomes[operation]
	// The series of /proc go on while the kubelet is down.
	if reply.Complete(o) {
		*silence = query.Silence{}
	}
	// Sampled time that was not served is already reported as missing or lost.
	served := from.sources.Needed(o.Period()).Intersect(from.sources.Served(from.pieces)).Subtract(from.unkept)
	c.Uncollected = append(c.Uncollected, reply.Uncollected(o, from.node, served, reply.Unable)...)
	if !where.Match(model.NodeLabel, from.node) {
		return
	}
	if disabled := reply.Disabled(o); len(disabled) > 0 {
		if outcome.Disabled == nil {
			outcome.Disabled = map[string]map[labelled.Source]period.Set{}
		}
		outcome.Disabled[from.node] = disabled
	}
	if slices.Contains(reply.Skipped, slices.IndexFunc(reply.tasks, func(t task) bool { return t.operation == operation })) {
		outcome.Skipped = append(outcome.Skipped, from.node)
	}
}
