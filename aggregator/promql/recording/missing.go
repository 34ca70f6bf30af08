package recording

import (
	"fmt"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// MissingMetrics returns the sorted metric names that an expression selects and Rollcall does not
// have. A metric counts as present even if its source is off. For a selector with a pattern that
// matches no name, the result has the matcher, such as __name__=~"etcd_.*".
func MissingMetrics(text string) ([]string, error) {
	_, missing, err := (*Set)(nil).Inputs(text)
	return missing, err
}

// Inputs returns an expression and those of the rules that it uses, directly or not, and the
// [MissingMetrics] of all of them apart from those rules. It fails if a rule cannot be evaluated.
func (s *Set) Inputs(text string) (exprs, missing []string, _ error) {
	known := slices.Collect(maps.Keys(catalog.MetadataWithJournal()))
	seen := map[*Entry]bool{}
	var size expression.Size
	var add func(s *Set, text string) error
	add = func(s *Set, text string) error {
		expr, err := expression.Parse(text)
		if err != nil {
			return fmt.Errorf("invalid expression: %w", err)
		}
		exprs = append(exprs, text)
		selectors := parser.ExtractSelectors(expr)
		if err := size.AddMatching(s.MatchingWork(selectors...)); err != nil {
			return err
		}
		for _, ms := range selectors {
			if len(s.named(ms)) == 0 && !slices.ContainsFunc(known, func(name string) bool { return model.Matchers(ms).Match(model.NameLabel, name) }) {
				missing = append(missing, NamesIn(ms)...)
			}
			for _, r := range s.Matching(ms) {
				switch {
				case r.err != nil:
					return r.err
				case seen[r]:
					continue
				case len(seen) == expression.MaxSelectors:
					return fmt.Errorf("the expression uses more than %d recording rules", expression.MaxSelectors)
				}
				seen[r] = true
				if err := add(s.For(r.Namespace), r.Expr); err != nil {
					return err
				}
			}
		}
		return nil
	}
	if err := add(s, text); err != nil {
		return nil, nil, err
	}
	slices.Sort(missing)
	return exprs, slices.Compact(missing), nil
}

// NamesIn returns the metric name of a selector, or its patterns of names.
func NamesIn(ms model.Matchers) (names []string) {
	for _, m := range ms {
		switch {
		case m.Name != model.NameLabel:
		case m.Type == labels.MatchEqual:
			names = append(names, m.Value)
		default:
			names = append(names, m.String())
		}
	}
	return names
}
