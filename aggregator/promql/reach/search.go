package reach

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// maxSearchSteps limits the rules and selectors that all searches for one expression visit. Each visit parses or
// resolves again, and an expression can have thousands of matchers.
const maxSearchSteps = 100

// firstUnrecorded returns the first matcher that needs a label which none of the rules can record, or nil.
func (c *checker) firstUnrecorded(ctx context.Context, rules []*recording.Entry, ms model.Matchers) *labels.Matcher {
	for _, m := range ms.Without(model.NameLabel) {
		if !m.Matches("") && !c.searchFor(m).inRules(ctx, rules) {
			return m
		}
	}
	return nil
}

// A labelSearch determines whether a result can have a label that satisfies a matcher. The matcher must
// reject the empty value. In doubt, the methods return true.
type labelSearch struct {
	matcher    *labels.Matcher
	recordings *recording.Set
	scope      *Scope
	// visited holds the rules that need no second visit, because the search ends at its first success.
	visited map[*recording.Entry]bool
	// steps points to [checker.searchSteps].
	steps *int
}

func (c *checker) searchFor(m *labels.Matcher) labelSearch {
	return labelSearch{matcher: m, recordings: c.scope.Recordings, scope: &c.scope, visited: map[*recording.Entry]bool{}, steps: &c.searchSteps}
}

// step counts a visit, and reports whether the search may continue.
func (s labelSearch) step(ctx context.Context) bool {
	*s.steps++
	return *s.steps <= maxSearchSteps && ctx.Err() == nil
}

func (s labelSearch) inRules(ctx context.Context, rules []*recording.Entry) bool {
	return slices.ContainsFunc(rules, func(r *recording.Entry) bool { return s.inRule(ctx, r) })
}

func (s labelSearch) inRule(ctx context.Context, r *recording.Entry) bool {
	if !s.step(ctx) || s.recordings.IsForeign(r) {
		return true
	}
	if s.visited[r] {
		return false
	}
	s.visited[r] = true
	if value, ok := r.Labels[s.matcher.Name]; ok {
		return s.matcher.Matches(value)
	}
	expr, err := expression.Parse(r.Expr)
	if err != nil {
		return true
	}
	return s.inNode(ctx, expr)
}

func (s labelSearch) inNode(ctx context.Context, node parser.Node) bool {
	label := s.matcher.Name
	switch x := node.(type) {
	case *parser.VectorSelector:
		return s.inSelector(ctx, x.LabelMatchers)
	case *parser.AggregateExpr:
		if x.Op == parser.COUNT_VALUES && syntax.StringOf(x.Param) == label {
			return true
		}
		return keepsLabel(x, label) && s.inNode(ctx, x.Expr)
	case *parser.BinaryExpr:
		if x.Op == parser.LAND || x.Op == parser.LUNLESS {
			return s.inNode(ctx, x.LHS)
		}
	case *parser.Call:
		if maySetLabel(x, label) {
			return true
		}
	}
	return slices.ContainsFunc(parser.Children(node), func(child parser.Node) bool { return s.inNode(ctx, child) })
}

func (s labelSearch) inSelector(ctx context.Context, ms model.Matchers) bool {
	if !s.step(ctx) {
		return true
	}
	rules := s.recordings.Matching(ms)
	if len(rules) == 0 && (resolve(ctx, ms).Count() == 0 || s.scope.mayBeScraped(ms)) {
		return true // The selector has a lack of its own, with a better reason.
	}
	return resolve(ctx, ms.With(s.matcher)).Count() > 0 || s.inRules(ctx, rules)
}

// keepsLabel reports whether the result of an aggregation has a label of its input.
func keepsLabel(x *parser.AggregateExpr, label string) bool {
	switch x.Op {
	case parser.TOPK, parser.BOTTOMK, parser.LIMITK, parser.LIMIT_RATIO:
		return true
	}
	return slices.Contains(x.Grouping, label) != x.Without
}

// maySetLabel reports whether the result of a function can have a label that its arguments lack.
func maySetLabel(call *parser.Call, label string) bool {
	if call.Func.Name == "label_replace" || call.Func.Name == "label_join" {
		return syntax.StringOf(call.Args[1]) == label
	}
	return call.Func.Experimental || isAbsent(call)
}
