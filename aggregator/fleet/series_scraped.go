package fleet

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/missed"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// newChecker returns a checker for the operations with [eval.Operation.Checked], or nil if there are none.
func (f *Fleet) newChecker(ctx context.Context, all []*seriesOperation) *missed.Checker {
	var checked []*eval.Operation
	parts := map[*eval.Operation][]*eval.Operation{}
	for _, o := range all {
		if o.whole.Checked {
			checked = append(checked, &o.whole)
		}
		for _, part := range o.parts {
			parts[&o.whole] = append(parts[&o.whole], &part.whole)
		}
	}
	if len(checked) == 0 {
		return nil
	}
	isServed := func(o *eval.Operation) bool { return f.Router != nil && f.Router.IsServed(ctx, o) }
	cfg := missed.Config{History: f.Targets, Jobs: f.Jobs, IsServed: isServed, Parts: parts, Resolution: f.Resolution, Retention: f.Retention()}
	return missed.NewChecker(cfg, checked)
}

// narrowScraped implements [operation.narrow] for an operation with [eval.Operation.Checked]. It adds the zeros
// of a node that is down and that no agent has delivered.
func (r *seriesRun) narrowScraped(ctx context.Context, operation int, c *coverage.Coverage, from *nodeQuery) error {
	o := r.operations[operation]
	lacksData := len(c.Missing) > 0 || len(c.Lost) > 0
	found := r.checker.Narrow(c, &o.whole, &from.replicas, from.replyTo(operation))
	o.outcome.Coarse = o.outcome.Coarse || found.Coarse
	if o.ofShare {
		hideTargets(c)
	}
	reply := from.delivered()
	if o.survey != nil {
		o.survey.AddCoverage(from.node, c, reply != nil)
		return nil
	}
	mayHaveSeries := reply == nil || !reply.isUnmatched(operation)
	mayLackSeries := lacksData || len(c.Uncollected) > 0
	if mayHaveSeries || mayLackSeries || r.checker.Concerns(&o.whole, from.node) {
		o.concerned = append(o.concerned, from.node)
	}
	return r.addZeros(ctx, o, found.Zeros)
}

// replyTo describes how the node has responded to an operation.
func (r *nodeQuery) replyTo(operation int) missed.Reply {
	reply := r.delivered()
	if reply == nil {
		return missed.Reply{Interrupted: r.merged}
	}
	return missed.Reply{Delivered: true, Report: reply.Scrapes, Index: reply.indexes[operation]}
}

// isUnmatched reports whether the node has shown that it has no series of an operation.
func (r *seriesReply) isUnmatched(operation int) bool {
	return r.Scrapes != nil && slices.Contains(r.Scrapes.Unmatched, r.indexes[operation])
}

// addZeros runs an operation on a node without any series, for the zeros of its outage.
func (r *seriesRun) addZeros(ctx context.Context, o *seriesOperation, outage eval.Outage) error {
	if len(outage.Targets) == 0 {
		return nil
	}
	var records [][]byte
	empty := eval.Node{Resolution: r.fleet.Resolution, Copy: true}
	request := eval.Request{Operations: []eval.Operation{o.sent}, Outage: outage}
	report, err := empty.Run(ctx, &request, func(_ int, record []byte) error {
		records = append(records, slices.Clone(record))
		return nil
	})
	if err != nil {
		return err
	}
	o.origins.add(report.Origins[0])
	return o.merger.Add(o.filter.Apply(records)...)
}
