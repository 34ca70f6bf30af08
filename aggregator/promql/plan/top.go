package plan

import (
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
)

// planTop returns a plan for the operand of topk or bottomk, which drops the groups that cannot be
// chosen, or nil. Nodes drop them only if each candidate belongs to one node. A pod that has moved
// may be among the largest although neither of its parts is.
func (p *planner) planTop(a *parser.AggregateExpr, at seriesset.Steps) *Plan {
	k, ok := syntax.Unwrap(a.Param).(*parser.NumberLiteral)
	if !ok || (a.Op != parser.TOPK && a.Op != parser.BOTTOMK) || a.Without || len(a.Grouping) > 0 || !(1 <= k.Val && k.Val <= eval.MaxTop) {
		return nil
	}
	var found *Plan
	if inner, grouped := syntax.Unwrap(a.Expr).(*parser.AggregateExpr); grouped {
		found = p.planOf(p.simplify(inner), at)
		if found == nil || found.Pushdown == nil || found.needsCounts() {
			return nil
		}
	} else {
		found = p.planEach(a.Expr, at)
		if found == nil || found.Pushdown == nil {
			return found
		}
	}
	pushdown := found.Pushdown
	pushdown.Top = int(k.Val)
	if a.Op == parser.BOTTOMK {
		pushdown.Top = -pushdown.Top
	}
	if pushdown.groupsByNode() {
		pushdown.Op.Top = pushdown.Top
	}
	return found
}
