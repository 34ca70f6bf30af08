// Package limits bounds what a parsed query may cost: the size of its text with all rules expanded, the steps
// of its subqueries, and the memory and work of Prometheus' engine. Package expression limits the text before it is parsed.
package limits

import (
	"context"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
)

// ExpandedSize returns the size of an expression in which each recorded name is replaced by its definition.
// It fails if that exceeds a limit.
func ExpandedSize(ctx context.Context, resolver selector.Resolver, expr parser.Expr) (expression.Size, error) {
	resolver.View = selector.View{Approximations: true} // Any approximation may be needed, so its definition counts.
	var size expression.Size
	err := addExpanded(ctx, resolver, &size, expr, 0)
	return size, err
}

// addExpanded adds a parsed expression at the given depth, with each recorded name replaced
// by its definition, which repeats the name's matchers in each of its selectors.
func addExpanded(ctx context.Context, resolver selector.Resolver, s *expression.Size, n parser.Node, depth int) error {
	if depth > expression.MaxDepth {
		return expression.ErrTooDeep
	}
	switch n := n.(type) {
	case *parser.VectorSelector:
		if err := addRecorded(resolver.Recordings, s, n); err != nil {
			return err
		}
		if found := resolver.OnlyRules(ctx, n.LabelMatchers); found != nil {
			for _, r := range found {
				if err := addExpanded(ctx, resolver, s, r.Definition(n.LabelMatchers), depth); err != nil {
					return err
				}
			}
			return nil
		}
		for _, m := range n.LabelMatchers {
			if err := s.AddMatcher(m.Type, m.Name, m.Value); err != nil {
				return err
			}
		}
		return s.AddSelector()
	case *parser.Call:
		if n.Func.Name == "label_replace" {
			if err := s.AddPattern(syntax.StringOf(n.Args[4])); err != nil {
				return err
			}
		}
	}
	for child := range parser.ChildrenIter(n) {
		if err := addExpanded(ctx, resolver, s, child, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// addRecorded adds the selectors that the users' rules of a selector read at a time, beyond that one. The text of each
// rule is checked when it is evaluated.
func addRecorded(rules *recording.Set, s *expression.Size, v *parser.VectorSelector) error {
	if err := s.AddMatching(rules.MatchingWork(v.LabelMatchers)); err != nil {
		return err
	}
	for range rules.Width(v.LabelMatchers) - 1 {
		if err := s.AddSelector(); err != nil {
			return err
		}
	}
	return nil
}
