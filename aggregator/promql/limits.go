package promql

import (
	"context"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
)

// maxFormatLength is lower than [expression.MaxLength], because formatting copies the text for each pair of levels.
const maxFormatLength = 64 << 10

// addExpanded adds a parsed expression at the given depth, with each recorded name replaced
// by its definition, which repeats the name's matchers in each of its selectors.
func (e *Evaluator) addExpanded(ctx context.Context, s *expression.Size, n parser.Node, depth int) error {
	if depth > expression.MaxDepth {
		return expression.ErrTooDeep
	}
	switch n := n.(type) {
	case *parser.VectorSelector:
		if err := e.addRecorded(ctx, s, n, depth); err != nil {
			return err
		}
		if found := e.onlyRules(ctx, n.LabelMatchers); found != nil {
			for _, r := range found {
				if err := e.addExpanded(ctx, s, e.definition(r, n.LabelMatchers), depth); err != nil {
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
			if err := s.AddPattern(stringOf(n.Args[4])); err != nil {
				return err
			}
		}
	}
	for child := range parser.ChildrenIter(n) {
		if err := e.addExpanded(ctx, s, child, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// stringOf returns the value of an argument of type string.
func stringOf(e parser.Expr) string {
	if literal, ok := unwrap(e).(*parser.StringLiteral); ok {
		return literal.Val
	}
	return ""
}

// admit adds the text of a parameter to size, and takes the memory for parsing it.
func (s *Session) admit(size *expression.Size, parameter, text string) error {
	before := size.Memory
	if err := size.AddText(text); err != nil {
		return Invalidf("invalid parameter %q: %w", parameter, err)
	}
	return s.opts.Account.Take(size.Memory - before)
}

// parse parses a query that is within the limits.
func (s *Session) parse(ctx context.Context, text string) (parser.Expr, error) {
	var written, expanded expression.Size
	if err := s.admit(&written, "query", text); err != nil {
		return nil, err
	}
	expr, err := s.evaluator.parser.ParseExpr(text)
	if err != nil {
		return nil, Invalidf(`invalid parameter "query": %w`, err)
	}
	// Any imitation may be needed, so its definition counts.
	if err := s.evaluator.withView(view{imitations: true}).addExpanded(ctx, &expanded, expr, 0); err != nil {
		return nil, Invalidf(`invalid parameter "query": %w (recorded names count as their definitions)`, err)
	}
	if err := s.opts.Account.Take(max(0, expanded.Memory-written.Memory)); err != nil {
		return nil, err
	}
	return expr, ctx.Err()
}
