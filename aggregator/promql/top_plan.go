package promql

import (
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// planTop returns a plan for the operand of topk or bottomk, in which nodes drop most groups that
// cannot be chosen. It returns nil unless each candidate belongs to one node. A pod that has moved
// may be among the largest although neither of its parts is.
func (p *planner) planTop(a *parser.AggregateExpr, at steps) *plan {
	k, ok := unwrap(a.Param).(*parser.NumberLiteral)
	if !ok || (a.Op != parser.TOPK && a.Op != parser.BOTTOMK) || a.Without || len(a.Grouping) > 0 || !(1 <= k.Val && k.Val <= aggregate.MaxTop) {
		return nil
	}
	var found *plan
	if inner, grouped := unwrap(a.Expr).(*parser.AggregateExpr); grouped {
		if found = p.planOf(p.simplify(inner), at); found != nil && len(found.parts) != 1 {
			return nil
		}
	} else {
		found = p.planEach(a.Expr, at)
	}
	if found == nil {
		return nil
	}
	for i := range found.parts {
		one := &found.parts[i]
		if !one.byNode() {
			return nil
		}
		if one.request.Top = int(k.Val); a.Op == parser.BOTTOMK {
			one.request.Top *= -1
		}
	}
	return found
}
