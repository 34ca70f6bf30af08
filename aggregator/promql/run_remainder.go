package promql

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/approximation"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/cache"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/plan"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// switchedNodes is how many nodes whose source was switched on or off are evaluated at a time. It bounds
// their samples in memory, and the length of their list in a request.
const switchedNodes = 200

// A remainder adds the nodes on which the source was off to the groups of a pushdown.
type remainder struct {
	*plan.Pushdown
	// part has the steps that these nodes have skipped.
	part   *part
	steps  seriesset.Steps
	groups cache.Groups
	set    *seriesset.Set
}

// add evaluates the expression for the nodes that have skipped it.
func (r *remainder) add(ctx context.Context, q *querier) error {
	op := &r.Op
	n := r.steps.Count()
	off := approximation.OffNodesOf(&r.part.op, &r.part.outcome, op.Subjects().Sources[0])
	if len(off.Always) > 0 {
		if err := r.evaluate(ctx, q.approximationsOn(slices.Sorted(maps.Keys(off.Always)), off.Expected), 0, n); err != nil {
			return err
		}
	}
	// Only the steps near a switch need samples. After an update, all nodes have a switch for a day.
	nodes := slices.SortedFunc(maps.Keys(off.Sometimes), func(a, b string) int {
		first, _ := off.Switches(a)
		second, _ := off.Switches(b)
		return cmp.Or(cmp.Compare(first, second), cmp.Compare(a, b))
	})
	reach := eval.Reach(q.cfg.Resolution).Milliseconds()
	own := seriesset.Steps{Start: op.Start, End: op.End, Every: op.Step.Milliseconds()} // without the offset
	for some := range slices.Chunk(nodes, switchedNodes) {
		first, last := off.Switches(some...)
		from := min(n-1, own.Before(first-reach))
		to := max(1, own.Before(last+reach+max(op.Window, op.Lookback).Milliseconds()))
		only := model.OneOf("node", some)
		for _, part := range []struct {
			from, to int
			raw      bool
		}{{0, from, false}, {from, to, true}, {to, n, false}} {
			if err := r.evaluate(ctx, q.in(selector.View{Nodes: only, Raw: part.raw}), part.from, part.to); err != nil {
				return err
			}
		}
	}
	return nil
}

// evaluate adds the result of the expression at the steps in [from, to) to the groups.
func (r *remainder) evaluate(ctx context.Context, q *querier, from, to int) error {
	from = max(from, r.part.first)
	to = min(to, r.part.first+r.part.op.Steps())
	if from >= to {
		return nil
	}
	result, err := q.evaluateAt(ctx, r.Text, seriesset.Steps{Start: r.steps.At(from), End: r.steps.At(to - 1), Every: r.steps.Every})
	if err != nil {
		return err
	}
	defer result.evaluation.release()
	for _, s := range result.matrix() {
		values := r.groups[s.Metric]
		if values == nil {
			if err := r.set.Reserve(int64(seriesset.EntryBytes + r.steps.Count()*seriesset.ValueBytes)); err != nil {
				return err
			}
			values = eval.NoValues(r.steps.Count())
			r.groups[s.Metric] = values
		}
		combine(r.Op.Operator, values, s.Floats, r.steps)
	}
	return q.reportMissing(&result.Coverage, r.set)
}

// combine aggregates points into the values of their steps.
func combine(operator aggregate.Operator, values []float64, points []promql.FPoint, at seriesset.Steps) {
	for _, p := range points {
		if v := &values[at.Before(p.T)]; eval.IsAbsent(*v) {
			*v = p.F
		} else {
			*v = operator.Combine(*v, p.F)
		}
	}
}
