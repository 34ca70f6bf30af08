package promql

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/prometheus/prometheus/promql/parser"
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
		if sub, ok := unwrap(call.Args[len(call.Args)-1]).(*parser.SubqueryExpr); ok {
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
	input, reach := requiredInput(sub.Expr)
	if input == nil || sub.Timestamp != nil || sub.StartOrEnd != 0 || sub.OriginalOffset != 0 || sub.OriginalOffsetExpr != nil || sub.RangeExpr != nil || sub.StepExpr != nil {
		return nil
	}
	presence := &parser.Call{Func: parser.Functions["present_over_time"], Args: parser.Expressions{&parser.MatrixSelector{VectorSelector: input, Range: sub.Range}}}
	if p := (planner{Evaluator: q.Evaluator, ctx: ctx}); p.planOf(&parser.AggregateExpr{Op: parser.GROUP, Expr: presence}, steps{t, t, 0}) == nil {
		return nil // Finding the first input would read all samples.
	}
	// An input before the first step can still be in its window or its lookback.
	start := t - sub.Range.Milliseconds() - max(reach, q.session.opts.Lookback).Milliseconds()
	at := steps{start, t, max(1, cmp.Or(sub.Step, q.cfg.Resolution).Milliseconds())}
	first, err := q.firstInput(ctx, input, at, longSubquery, q.newSet())
	if err == nil {
		sub.Range = min(sub.Range, time.Duration(t-first+at.every)*time.Millisecond)
	}
	return err
}

// requiredInput returns a selector before whose first sample an expression has no result, and the
// length of its window. It returns nil if it finds none.
func requiredInput(e parser.Expr) (*parser.VectorSelector, time.Duration) {
	switch x := unwrap(e).(type) {
	case *parser.VectorSelector:
		if isPlain(x) && x.OriginalOffset == 0 && x.Name != "" {
			return x, 0
		}
	case *parser.AggregateExpr:
		return requiredInput(x.Expr)
	case *parser.BinaryExpr:
		if x.Op != parser.LOR {
			return requiredInput(x.LHS)
		}
	case *parser.Call:
		if len(x.Args) == 1 && x.Func.Name != "absent_over_time" {
			if m, ok := unwrap(x.Args[0]).(*parser.MatrixSelector); ok && m.RangeExpr == nil {
				v, _ := requiredInput(m.VectorSelector)
				return v, m.Range
			}
		}
	}
	return nil, 0
}
