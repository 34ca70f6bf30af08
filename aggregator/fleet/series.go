package fleet

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/missed"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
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
// may see nodes. Data outside the scope has no series, even if an operation names it, unless a [query.Share] has them.
func (s *Scoped) Series(ctx context.Context, mergers []*eval.Merger, timeout time.Duration) ([]eval.Outcome, error) {
	if len(mergers) == 0 {
		return nil, nil
	}
	parts := make([][]*seriesOperation, len(mergers))
	for i, m := range mergers {
		var err error
		parts[i], err = s.scopeWithShares(ctx, m.Operation(), len(mergers))
		if err != nil {
			return nil, err
		}
		for _, o := range parts[i] {
			o.merger = m
			if len(parts[i]) > 1 {
				o.parts = parts[i]
			}
		}
	}
	for operations := range slices.Chunk(slices.Concat(parts...), eval.MaxOperations) {
		if err := s.fleet.runOperations(ctx, operations, timeout); err != nil {
			return nil, err
		}
	}
	outcomes := make([]eval.Outcome, len(mergers))
	for i := range outcomes {
		outcomes[i] = outcomeOf(parts[i])
	}
	return outcomes, nil
}

// runOperations runs some operations with one request to each node, and sets their outcomes.
func (f *Fleet) runOperations(ctx context.Context, operations []*seriesOperation, timeout time.Duration) error {
	run := seriesRun{fleet: f, operations: operations, checker: f.newChecker(ctx, operations)}
	var whole eval.Request
	for _, o := range operations {
		if o.route.Limited && o.route.Survey != nil {
			o.route.Add(slices.Concat(run.checker.Concerned(&o.whole), f.missedBy(o.route.Survey)))
		}
		whole.Operations = append(whole.Operations, o.sent)
	}
	if err := cmp.Or(whole.Validate(), run.encode()); err != nil {
		return query.Errorf(query.Invalid, "nodes cannot run the query: %v", err)
	}
	if filter := whole.LogFilter(); filter != nil && !operations[0].grant.Empty() {
		var err error
		run.logs, timeout, err = f.joinedLogs(ctx, *filter, timeout)
		if err != nil {
			return err
		}
	}
	return run.execute(ctx, timeout)
}

// A seriesRun is one call of [Fleet.runOperations].
type seriesRun struct {
	fleet      *Fleet
	operations []*seriesOperation
	logs       *statesRun      // nil without a join
	checker    *missed.Checker // nil unless an operation is checked
	// stop ends the run after a merger has failed.
	stop context.CancelFunc
}

// A seriesOperation is an operation within the scope of a request.
type seriesOperation struct {
	operation
	// whole is the operation within the scope. Nodes apply sent, and the aggregator applies filter.
	whole, sent eval.Operation
	encoded     []byte         // the JSON of sent
	standing    *eval.Standing // nil unless it belongs to a rule
	filter      eval.Filter
	// Either merger or survey receives the records. The other is nil.
	merger *eval.Merger
	survey *routing.Survey
	// ofShare is set if the scope comes from a [query.Share], and not from the caller's rights.
	ofShare bool
	// parts has all operations of its merger, if there are several.
	parts []*seriesOperation
	// leftOut describes what the caller may not see.
	leftOut []string
	outcome eval.Outcome
	origins origins
	// concerned has the nodes that may have or lack its scraped series.
	concerned []string
}

// appendTo adds the operation to a request, and returns its index there.
func (o *seriesOperation) appendTo(r *eval.Request) int {
	r.Operations = append(r.Operations, o.sent)
	r.Encoded = append(r.Encoded, o.encoded)
	if o.standing != nil {
		r.Standing = append(r.Standing, o.standing)
	}
	return len(r.Operations) - 1
}

// A seriesReply is the reply of a node.
type seriesReply struct {
	*agents.SeriesReply
	// indexes has the index that each operation of the run had in the request, if it was sent.
	indexes []int
}

// delivered returns the reply of a node whose records are in the result, or nil.
func (r *nodeQuery) delivered() *seriesReply {
	if len(r.pieces) == 0 {
		return nil
	}
	return r.series
}

// newRequest returns a request for the node's series, with room for some operations.
func (r *nodeQuery) newRequest(operations int) *eval.Request {
	return &eval.Request{
		Operations: make([]eval.Operation, 0, operations), Encoded: make([][]byte, 0, operations),
		Ended: r.replicas.End(), Vacancies: r.replicas.Vacancies(),
	}
}

// hasWholeLog returns the value of [eval.Request.HasWholeLog] for a request to a node.
func (f *Fleet) hasWholeLog(node string, r *eval.Request) bool {
	var steps period.Period
	for i := range r.Operations {
		o := &r.Operations[i]
		if o.Ratio == nil || o.Ratio.States == nil {
			continue
		}
		step := period.Period{From: o.Start / 1000, To: o.Start/1000 + 1}
		steps = span(cmp.Or(steps, step), step)
	}
	return !steps.Empty() && f.Recorder != nil && f.Recorder.IsDelivered(node, steps)
}

func (r *seriesRun) encode() (err error) {
	for _, o := range r.operations {
		o.encoded, err = json.Marshal(o.sent)
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *seriesRun) execute(ctx context.Context, timeout time.Duration) error {
	ctx, r.stop = context.WithCancel(ctx)
	defer r.stop()
	if err := r.encodeStanding(ctx); err != nil {
		return err
	}
	defer r.markSent()
	m, err := r.fleet.planMerging(ctx, r.toMerge(ctx), timeout)
	if err != nil {
		return err
	}
	covered, err := r.fleet.runSeries(ctx, r, m)
	for _, o := range r.operations {
		if o.merger != nil {
			err = cmp.Or(o.merger.Err(), err)
		}
	}
	if err != nil {
		return err
	}
	for i, o := range r.operations {
		if ctx.Err() == nil {
			o.route.Learn(o.concerned)
		}
		o.outcome.Coverage = covered[i]
		o.outcome.Coverage.Unwatched = coverage.Merge(covered[i].Unwatched)
		o.outcome.Holes = o.outcome.Holes.Union(covered[i].Holes())
		if len(o.leftOut) > 0 {
			o.outcome.Coverage.LeftOut = o.leftOut
		}
		slices.Sort(o.outcome.Skipped)
		o.origins.report(&o.outcome)
	}
	return nil
}

// toMerge returns the operations of the run's [merging].
func (r *seriesRun) toMerge(ctx context.Context) []operation {
	ops := make([]operation, len(r.operations))
	for i, o := range r.operations {
		op := &ops[i]
		*op = o.operation
		if !o.sent.Summary {
			op.kinds = []copies.Kind{copies.Series}
		}
		op.report = func(c *coverage.Coverage, from *nodeQuery, s query.SampleGaps) query.SampleGaps {
			return r.report(i, c, from, s)
		}
		if o.sent.Checked {
			op.narrow = func(c *coverage.Coverage, from *nodeQuery) error { return r.narrowScraped(ctx, i, c, from) }
			op.unplanned = r.checker.NodesOn(&o.route)
		}
	}
	if r.logs != nil {
		ops[0].unwatched = r.logs.covered.Unwatched
		ops[0].kinds = append(ops[0].kinds, copies.States)
	}
	return ops
}

// send is a [tasksFunc].
func (r *seriesRun) send(ctx context.Context, via Agents, from *nodeQuery, tasks []task, reserve func(int) bool) (query.SampleGaps, error) {
	req := from.newRequest(len(tasks))
	indexes := make([]int, len(r.operations))
	for _, t := range tasks {
		indexes[t.operation] = r.operations[t.operation].appendTo(req)
	}
	req.HasWholeLog = r.fleet.hasWholeLog(from.node, req)
	if r.checker != nil && req.ReadsScraped() {
		req.Outage, _ = r.checker.Outage(&from.replicas)
	}
	var tail agents.Tail
	if r.logs != nil {
		tail = r.logs.tailOf(from.node)
	}
	reply, err := via.Series(ctx, from.node, req, tail, reserve, func(i int, records [][]byte) error {
		return r.add(tasks[i].operation, from, records)
	})
	if err != nil {
		return query.SampleGaps{}, err
	}
	reply.Ended = req.Ended
	from.series = &seriesReply{&reply, indexes}
	return reply.SampleGaps, nil
}

// add merges a node's records of an operation. It may modify the slice, and is safe for concurrent use.
func (r *seriesRun) add(operation int, from *nodeQuery, records [][]byte) error {
	o := r.operations[operation]
	if !o.where.Match(model.NodeLabel, from.node) { // see [query.Grant.Routing]
		return nil
	}
	from.merged = true
	if o.survey != nil {
		o.survey.Add(from.node, records)
		return nil
	}
	records = o.filter.Apply(records)
	var err error
	if o.ofShare { // Several shares may have series of one target.
		err = o.merger.AddSome(from.node, records...)
	} else {
		err = o.merger.Add(records...)
	}
	if o.merger.Err() != nil {
		r.stop()
	}
	return err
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
