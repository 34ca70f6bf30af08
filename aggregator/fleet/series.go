package fleet

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Series runs the operation of each merger on the nodes, adds their records to it, and returns the outcome
// of each. A node receives all of its operations in one request. An operation with a join must be the only one.
//
// A series with a namespace is visible to a caller who may see the pods there, and any other to one who
// may see nodes. Data outside the scope has no series, even if an operation names it.
func (s *Scoped) Series(ctx context.Context, mergers []*eval.Merger, timeout time.Duration) ([]eval.Outcome, error) {
	if len(mergers) == 0 {
		return nil, nil
	}
	run := seriesRun{replies: map[string]*seriesReply{}}
	var whole eval.Request
	for _, m := range mergers {
		o, err := s.scopeSeries(ctx, m.Operation(), len(mergers))
		if err != nil {
			return nil, err
		}
		run.operations = append(run.operations, o)
		whole.Operations = append(whole.Operations, o.sent)
	}
	run.sent = whole.Operations
	run.scrapes = s.fleet.readScrapes(run.operations)
	if err := whole.Validate(); err != nil {
		return nil, query.Errorf(query.Invalid, "nodes cannot run the query: %v", err)
	}
	if filter := whole.LogFilter(); filter != nil && !run.operations[0].grant.Empty() {
		var err error
		run.logs, timeout, err = s.fleet.joinedLogs(ctx, *filter, timeout)
		if err != nil {
			return nil, err
		}
	}
	return run.execute(ctx, s.fleet, mergers, timeout)
}

// A seriesRun is one call of [Scoped.Series].
type seriesRun struct {
	operations []seriesOperation
	sent       []eval.Operation // of all operations
	logs       *statesRun       // nil without a join
	scrapes    *scrapes         // nil unless an operation is checked

	mu      sync.Mutex
	replies map[string]*seriesReply // by node
}

// A seriesOperation is an operation within the scope of a request.
type seriesOperation struct {
	operation
	// whole is the operation within the scope. Nodes apply sent, and the aggregator applies filter.
	whole, sent eval.Operation
	filter      eval.Filter
	// leftOut describes what the caller may not see.
	leftOut []string
	outcome eval.Outcome
	// origins are those that nodes have reported; see [eval.Report.Origins].
	origins map[uint64]bool
}

// A seriesReply is the reply of a node to its tasks.
type seriesReply struct {
	agents.SeriesReply
	tasks []task
}

// indexOf returns the index that an operation had in the request.
func (r *seriesReply) indexOf(operation int) int {
	return slices.IndexFunc(r.tasks, func(t task) bool { return t.operation == operation })
}

// delivered returns the reply of a node whose records are in the result, or nil.
func (r *seriesRun) delivered(from *nodeQuery) *seriesReply {
	if len(from.pieces) == 0 {
		return nil
	}
	return r.replies[from.node]
}

func (r *seriesRun) execute(ctx context.Context, f *Fleet, mergers []*eval.Merger, timeout time.Duration) ([]eval.Outcome, error) {
	ops := make([]operation, len(mergers))
	for i := range ops {
		ops[i] = r.operations[i].operation
		if !r.operations[i].sent.Summary {
			ops[i].kinds = []copies.Kind{copies.Series}
		}
		ops[i].report = func(c *coverage.Coverage, from *nodeQuery, silence *query.Silence) { r.report(i, c, from, silence) }
		if r.operations[i].sent.Checked {
			add := func(records [][]byte) error { return mergers[i].Add(r.operations[i].filter.Apply(records)...) }
			ops[i].narrow = func(c *coverage.Coverage, from *nodeQuery) error { return r.narrowScraped(ctx, i, c, from, add) }
			ops[i].unplanned = r.scrapes.nodes()
		}
	}
	if r.logs != nil {
		ops[0].unwatched = r.logs.covered.Unwatched
		ops[0].kinds = append(ops[0].kinds, copies.States)
	}
	var fatal error
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	covered, err := f.merge(ctx, ops, timeout, r.request, func(t task, records [][]byte) error {
		m := mergers[t.operation]
		err := m.Add(r.operations[t.operation].filter.Apply(records)...)
		fatal = cmp.Or(fatal, m.Err())
		if fatal != nil {
			stop()
		}
		return err
	})
	if err = cmp.Or(err, fatal); err != nil {
		return nil, err
	}
	outcomes := make([]eval.Outcome, len(ops))
	for i, o := range r.operations {
		o.outcome.Coverage = covered[i]
		o.outcome.Coverage.Unwatched = coverage.Merge(covered[i].Unwatched)
		o.outcome.Holes = o.outcome.Holes.Union(covered[i].Holes())
		if len(o.leftOut) > 0 {
			o.outcome.Coverage.LeftOut = o.leftOut
		}
		slices.Sort(o.outcome.Skipped)
		outcomes[i] = o.outcome
	}
	return outcomes, nil
}

// operationsOf returns the operations of a node's tasks, which must not be modified. Most nodes share one
// slice, so [agents.Encodings] need not compare its elements.
func (r *seriesRun) operationsOf(tasks []task) []eval.Operation {
	if len(tasks) == len(r.sent) {
		return r.sent
	}
	some := make([]eval.Operation, len(tasks))
	for i, t := range tasks {
		some[i] = r.sent[t.operation]
	}
	return some
}

// request is a [recordsFunc].
func (r *seriesRun) request(ctx context.Context, via Agents, tasks []task, reserve func(int) bool, each agents.RecordsFunc) (query.Silence, error) {
	node := tasks[0].Node
	req := eval.Request{Operations: r.operationsOf(tasks), Ended: tasks[0].end, Vacancies: tasks[0].vacancies}
	if i := slices.IndexFunc(tasks, func(t task) bool { return r.sent[t.operation].Checked }); i >= 0 {
		req.Outage, _ = r.scrapes.outage(node, tasks[i].deleted)
	}
	var tail agents.Tail
	if r.logs != nil {
		tail = r.logs.tailOf(node)
	}
	reply, err := via.Series(ctx, node, &req, tail, reserve, each)
	if err != nil {
		return query.Silence{}, err
	}
	reply.Ended = req.Ended
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replies[node] = &seriesReply{reply, tasks}
	return reply.Silence, nil
}

// report adds the input of a node to the outcome of an operation. The coverage also describes the
// nodes that the operation's conditions exclude; see [query.Grant.Routing].
func (r *seriesRun) report(operation int, c *coverage.Coverage, from *nodeQuery, silence *query.Silence) {
	o := &r.operations[operation]
	unsampled := reportUnsampled(c, from, &o.sent)
	reply := r.delivered(from)
	o.addHoles(from.node, silence.Gaps, reply)
	if reply == nil {
		return
	}
	if r.logs != nil {
		c.Unwatched = append(c.Unwatched, r.logs.unwatched(from, true, reply.Watched, reply.Outdated)...)
	}
	if o.sent.Summary {
		return
	}
	// The series of /proc and of targets go on while the kubelet is down.
	if reply.Complete(&o.sent) || o.sent.Checked && reply.Scrapes != nil {
		*silence = query.Silence{}
	}
	// Sampled time that was not served is already reported as missing or lost.
	served := from.sources.Needed(o.sent.Period()).Intersect(from.sources.Served(from.pieces)).Subtract(from.unkept)
	reply.Enabled = make(map[labelled.Source]period.Set, len(o.sent.Sources))
	for _, source := range o.sent.Sources {
		reply.Enabled[source] = from.sources.Enabled(string(source))
	}
	c.Uncollected = append(c.Uncollected, reply.Uncollected(&o.sent, from.node, served.Union(unsampled), reply.Unable)...)
	if len(unsampled) > 0 && !o.sent.Optional {
		for _, source := range o.sent.Sources {
			off := unsampled.Intersect(from.sources.Disabled(string(source)))
			c.Uncollected = append(c.Uncollected, reply.Off(source, from.node, off)...)
		}
	}
	if !o.where.Match(model.NodeLabel, from.node) {
		return
	}
	if disabled := reply.Disabled(&o.sent); len(disabled) > 0 {
		if o.outcome.Disabled == nil {
			o.outcome.Disabled = map[string]map[labelled.Source]period.Set{}
		}
		o.outcome.Disabled[from.node] = disabled
	}
	sentAs := reply.indexOf(operation)
	if slices.Contains(reply.Skipped, sentAs) {
		o.outcome.Skipped = append(o.outcome.Skipped, from.node)
	}
	o.addOrigins(reply.Origins[sentAs])
}

// maxOrigins limits the origins of an operation to about 40 MiB. 150,000 pods that are replaced ten times a day stay below it.
const maxOrigins = 2 << 20

// addOrigins adds the distinct origins of one node. If they are too many to compare, any series may have moved.
func (o *seriesOperation) addOrigins(hashes []uint64) {
	if len(hashes) >= eval.MaxOrigins || len(o.origins)+len(hashes) > maxOrigins {
		o.outcome.Moved = true
		return
	}
	if o.origins == nil && len(hashes) > 0 {
		o.origins = map[uint64]bool{}
	}
	for _, hash := range hashes {
		o.outcome.Moved = o.outcome.Moved || o.origins[hash]
		o.origins[hash] = true
	}
}

// whyUnserved is the reason for the time that [reportUnsampled] reports.
const whyUnserved = "the node had no samples, and no agent that responded has its series; the source was off, or the series were lost or exceeded --max-series-disk"

// reportUnsampled reports the time in which a node had only series, and which no responding agent has. It
// returns the rest of that time.
//
// A source that the register records as off is reported too, because an unseen agent may have read it. An
// optional operation omits it: otherwise, a node that leaves without a copy could stop the autoscalers that
// read approximated series.
func reportUnsampled(c *coverage.Coverage, from *nodeQuery, o *eval.Operation) (served period.Set) {
	unsampled := from.sources.Unsampled(o.Period())
	if len(unsampled) == 0 {
		return nil
	}
	has := from.sources.Has(copies.Series, from.agents())
	unserved := unsampled.Subtract(has)
	for _, source := range o.Sources {
		absent := unserved
		if o.Optional {
			absent = unserved.Subtract(from.sources.Disabled(string(source)))
		}
		for _, p := range absent {
			c.Uncollected = append(c.Uncollected, coverage.Absence{Source: string(source), Node: from.node, From: p.From, To: p.To, Why: whyUnserved})
		}
	}
	return unsampled.Intersect(has)
}

// joinedLogs returns a run over the logs that a join reads, and the rest of the timeout. The run provides
// the tail of each log, and its coverage has the gaps in the watch of Pods.
func (f *Fleet) joinedLogs(ctx context.Context, filter state.Filter, timeout time.Duration) (*statesRun, time.Duration, error) {
	// The log of unscheduled pods is not read, because they have no series.
	scope := statesScope{where: model.Select(model.Present(model.NodeLabel))}
	run := &statesRun{fleet: f, recorder: f.recorder(), scope: scope, query: states.Query{Filter: filter}}
	timeout, err := run.begin(ctx, timeout)
	return run, timeout, cmp.Or(err, run.starting)
}
