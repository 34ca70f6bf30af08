package plan

import (
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// planComparison returns the replacement of a comparison with a number, in which nodes omit what it
// removes. It returns nil if they cannot.
func (p *planner) planComparison(x *parser.BinaryExpr, at seriesset.Steps) parser.Expr {
	compared, c := syntax.WithoutComparison(x)
	if c.Op == "" || c.Bool {
		return nil
	}
	if p.planRatio(compared, c, at) {
		return x
	}
	a, ok := syntax.Unwrap(compared).(*parser.AggregateExpr)
	if !ok {
		if plan := p.planSeries(x, at); plan != nil {
			return p.placeholder(plan)
		}
		return nil
	}
	plan := p.planExtreme(p.simplify(a), c, at)
	if plan == nil {
		plan = p.planOf(a, at)
		if plan == nil || plan.needsCounts() {
			return nil
		}
		plan.having(c)
	}
	// Nodes may return more than passes, so the engine compares too.
	if compared == x.LHS {
		x.LHS = p.placeholder(plan)
	} else {
		x.RHS = p.placeholder(plan)
	}
	return x
}

// planExtreme returns the plan of a maximum or minimum without the values that cannot make it pass a
// comparison, or nil. A maximum above a number is also the maximum of the values above that number,
// on whichever nodes they are.
func (p *planner) planExtreme(a *parser.AggregateExpr, c aggregate.Comparison, at seriesset.Steps) *Plan {
	op, ok := map[parser.ItemType]map[string]parser.ItemType{
		parser.MAX: {">": parser.GTR, ">=": parser.GTE, "==": parser.GTE},
		parser.MIN: {"<": parser.LSS, "<=": parser.LTE, "==": parser.LTE},
	}[a.Op][c.Op]
	if !ok {
		return nil
	}
	filtered := *a
	filtered.Expr = &parser.BinaryExpr{Op: op, LHS: &parser.ParenExpr{Expr: a.Expr}, RHS: &parser.NumberLiteral{Val: c.Number}}
	return p.planOf(&filtered, at)
}

// having lets nodes omit the groups that fail a comparison, if each group lies on one node.
func (p *Plan) having(c aggregate.Comparison) {
	if p.Pushdown != nil && p.Pushdown.groupsByNode() {
		p.Pushdown.Op.Having = c
	}
}
