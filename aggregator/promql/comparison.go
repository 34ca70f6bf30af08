package promql

import (
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// planComparison returns the replacement of a comparison with a number, in which nodes omit what it
// removes. It returns nil if they cannot.
func (p *planner) planComparison(x *parser.BinaryExpr, at steps) parser.Expr {
	compared, c := withoutComparison(x)
	if c.Op == "" || c.Bool {
		return nil
	}
	a, ok := unwrap(compared).(*parser.AggregateExpr)
	if !ok {
		if plan := p.planSeries(x, at); plan != nil {
			return p.selector(plan)
		}
		return nil
	}
	plan := p.planExtreme(p.simplify(a), c, at)
	if plan == nil {
		if plan = p.planOf(a, at); plan == nil || plan.needsCounts() {
			return nil
		}
		plan.having(c)
	}
	// Nodes may return more than passes, so the engine compares too.
	if compared == x.LHS {
		x.LHS = p.selector(plan)
	} else {
		x.RHS = p.selector(plan)
	}
	return x
}

// planExtreme returns the plan of a maximum or minimum without the values that cannot make it pass a
// comparison, or nil. A maximum above a number is also the maximum of the values above that number,
// on whichever nodes they are.
func (p *planner) planExtreme(a *parser.AggregateExpr, c aggregate.Comparison, at steps) *plan {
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
func (p *plan) having(c aggregate.Comparison) {
	if p.pushdown != nil && p.pushdown.op.GroupsByNode() {
		p.pushdown.op.Having = c
	}
}
