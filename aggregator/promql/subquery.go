package promql

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/plan"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
)

// longSubquery is the number of steps from which a subquery is shortened. Finding its first input costs
// another query.
const longSubquery = 2000

// ignoresRange lists the functions whose result depends only on the points in their window, and not on
// its length.
var ignoresRange = []string{
	"avg_over_time", "count_over_time", "last_over_time", "max_over_time", "min_over_time", "present_over_time",
	"quantile_over_time", "stddev_over_time", "stdvar_over_time", "sum_over_time",
}

// shortenSubqueries removes the time before the history from the outermost subqueries of an instant
// query at t. Recommenders such as KRR query two weeks, and each series takes memory for every step.
func (q *querier) shortenSubqueries(ctx context.Context, n parser.Node, t int64) error {
	if _, ok := n.(*parser.SubqueryExpr); ok {
		return nil
	}
	if call, ok := n.(*parser.Call); ok && slices.Contains(ignoresRange, call.Func.Name) {
		if sub, ok := syntax.Unwrap(call.Args[len(call.Args)-1]).(*parser.SubqueryExpr); ok {
			return q.shorten(ctx, sub, t)
		}
	}
	for child := range parser.ChildrenIter(n) {
		if err := q.shortenSubqueries(ctx, child, t); err != nil {
			return err
		}
	}
	return nil
}

func (q *querier) shorten(ctx context.Context, sub *parser.SubqueryExpr, t int64) error {
	if q.cfg.hasLongRetention() && sub.Range <= q.cfg.Retention() {
		return nil // Finding the first input would double the cost.
	}
	input, reach := syntax.RequiredInput(sub.Expr)
	if input == nil || sub.Timestamp != nil || sub.StartOrEnd != 0 || sub.OriginalOffset != 0 || sub.OriginalOffsetExpr != nil || sub.RangeExpr != nil || sub.StepExpr != nil {
		return nil
	}
	presence := &parser.Call{Func: parser.Functions["present_over_time"], Args: parser.Expressions{&parser.MatrixSelector{VectorSelector: input, Range: sub.Range}}}
	if !plan.Exists(ctx, q.session.planConfig(), &parser.AggregateExpr{Op: parser.GROUP, Expr: presence}, seriesset.Steps{Start: t, End: t}) {
		return nil // Finding the first input would read all samples.
	}
	// An input before the first step can still be in its window or its lookback.
	start := t - sub.Range.Milliseconds() - max(reach, q.session.opts.Lookback).Milliseconds()
	at := seriesset.Steps{Start: start, End: t, Every: max(1, cmp.Or(sub.Step, q.cfg.Resolution).Milliseconds())}
	first, err := q.firstInput(ctx, input, at, longSubquery, q.newSet())
	if err == nil {
		sub.Range = min(sub.Range, time.Duration(t-first+at.Every)*time.Millisecond)
	}
	return err
}
