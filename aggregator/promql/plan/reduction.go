package plan

import (
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A Reduction is a function of a subquery that is one pushdown, as in the queries of KRR. It turns all steps of a group into one
// value, so that the engine need not copy them.
type Reduction struct {
	Function aggregate.Function
	Quantile float64
	// At is the only step of the result.
	At seriesset.Steps
}

// Value returns the result for the steps of a group, or [eval.Absent]. buffer is reused between calls.
func (r *Reduction) Value(steps []float64, buffer *[]aggregate.Point) float64 {
	points := (*buffer)[:0]
	for _, v := range steps {
		if !eval.IsAbsent(v) {
			points = append(points, aggregate.Point{V: v})
		}
	}
	*buffer = points
	var result [1]float64
	r.Function.StepsOr(eval.Absent(), result[:], points, 0, 0, 1, r.Quantile) // The window (-1, 0] has all points.
	return result[0]
}

// reduce returns the placeholder that can replace a call whose arguments have been rewritten, or else the call.
func (p *planner) reduce(c *parser.Call, at seriesset.Steps) parser.Expr {
	r := &Reduction{Function: aggregate.Function(c.Func.Name), At: at}
	ignoresTimes := slices.Contains([]aggregate.Function{"max_over_time", "min_over_time", "count_over_time", aggregate.Quantile}, r.Function)
	if !ignoresTimes || at.Start != at.End {
		return c
	}
	sub, ok := syntax.Unwrap(c.Args[len(c.Args)-1]).(*parser.SubqueryExpr)
	if !ok {
		return c
	}
	placeholder, ok := syntax.Unwrap(sub.Expr).(*parser.VectorSelector)
	if !ok {
		return c
	}
	down := p.aggregationOf(placeholder)
	if down == nil || down.Reduction != nil {
		return c
	}
	if r.Function == aggregate.Quantile {
		quantile, isConstant := syntax.ConstantOf(c.Args[0])
		isValid := 0 <= quantile && quantile <= 1
		if !isConstant || !isValid { // The engine has the warning.
			return c
		}
		r.Quantile = quantile
	}
	down.Reduction = r
	return placeholder
}

// aggregationOf returns the pushdown of a placeholder if its groups have no metric name, and otherwise nil.
func (p *planner) aggregationOf(placeholder *parser.VectorSelector) *Pushdown {
	i, ok := Index(placeholder.LabelMatchers, len(p.plans))
	if !ok {
		return nil
	}
	down := p.plans[i].Pushdown
	if down == nil || down.Op.Operator == "" {
		return nil
	}
	return down
}
