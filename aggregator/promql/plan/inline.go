package plan

import (
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// inline replaces the operand of an aggregation by its definition, if it selects the series of one
// rule and the result stays the same. The nodes can then compute the whole aggregation.
func (p *planner) inline(a *parser.AggregateExpr) {
	v, ok := syntax.Unwrap(a.Expr).(*parser.VectorSelector)
	if !ok || a.Param != nil || v.Anchored || v.Smoothed || slices.Contains(a.Grouping, model.NameLabel) {
		return
	}
	found := p.Resolver.OnlyRules(p.ctx, v.LabelMatchers)
	if len(found) != 1 {
		return
	}
	r := found[0]
	// The definition may have labels that the rule's series lack.
	grouping := slices.DeleteFunc(slices.Clone(a.Grouping), func(name string) bool { return !slices.Contains(r.LabelNames(), name) })
	added := func(name string) bool { return r.Constant[name] != "" || catalog.SourceLabel(name) != name }
	if !r.Unchanged && (a.Without || slices.ContainsFunc(grouping, added)) {
		return
	}
	a.Grouping = grouping
	a.Expr = p.Resolver.Definition(r, v.LabelMatchers)
	syntax.EachSelector(a.Expr, func(s *parser.VectorSelector) {
		s.OriginalOffset = v.OriginalOffset
		s.OriginalOffsetExpr = v.OriginalOffsetExpr
		s.Timestamp = v.Timestamp
		s.StartOrEnd = v.StartOrEnd
	})
}
