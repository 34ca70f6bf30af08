package promql

import (
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
)

// MissingMetrics returns the sorted metric names that an expression selects and Rollcall does not
// have. A metric counts as present even if its source is off. For a selector with a pattern that
// matches no name, the result has the matcher, such as __name__=~"etcd_.*".
func MissingMetrics(text string) ([]string, error) {
	_, missing, err := (*Recordings)(nil).Inputs(text)
	return missing, err
}

// Inputs returns an expression and those of the rules that it uses, directly or not, and the
// [MissingMetrics] of all of them apart from those rules. It fails if a rule cannot be evaluated.
func (s *Recordings) Inputs(text string) (exprs, missing []string, _ error) {
	known := slices.Collect(maps.Keys(ownMetrics()))
	seen := map[*recording]bool{}
	var size expression.Size
	var add func(s *Recordings, text string) error
	add = func(s *Recordings, text string) error {
		expr, err := expression.Parse(text)
		if err != nil {
			return Invalidf("invalid expression: %w", err)
		}
		exprs = append(exprs, text)
		selectors := parser.ExtractSelectors(expr)
		if err := size.AddMatching(s.matchingWork(selectors...)); err != nil {
			return &InvalidError{err}
		}
		for _, ms := range selectors {
			if len(s.named(ms)) == 0 && !slices.ContainsFunc(known, func(name string) bool { return matches(ms, nameLabel, name) }) {
				missing = append(missing, namesIn(ms)...)
			}
			for _, r := range s.matching(ms) {
				switch {
				case r.err != nil:
					return &InvalidError{r.err}
				case seen[r]:
					continue
				case len(seen) == expression.MaxSelectors:
					return Invalidf("the expression uses more than %d recording rules", expression.MaxSelectors)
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

// namesIn returns the metric name of a selector, or its patterns of names.
func namesIn(ms []*labels.Matcher) (names []string) {
	for _, m := range ms {
		switch {
		case m.Name != nameLabel:
		case m.Type == labels.MatchEqual:
			names = append(names, m.Value)
		default:
			names = append(names, m.String())
		}
	}
	return names
}

// A Budget is the work that some expressions may cause, in the unit of [expression.Size.Compilation].
type Budget int64

func (b *Budget) spend(work int64) bool {
	if work > int64(*b) {
		return false
	}
	*b -= Budget(work)
	return true
}

// Charge takes the work of an expression from a budget, and reports whether that suffices. The work is that of
// parsing the expression, and of finding and parsing the rules that it uses, directly or not. Charge does only
// work that it has taken, and does not return that if the rest is too much.
func (s *Recordings) Charge(b *Budget, text string) bool {
	if !b.spend(costOf(text)) {
		return false
	}
	expr, err := expression.Parse(text)
	if err != nil {
		return true
	}
	selectors := parser.ExtractSelectors(expr)
	work := s.matchingWork(selectors...)
	if work > expression.MaxMatching {
		return true // The expression fails with a better message.
	}
	if !b.spend(work) {
		return false
	}
	var cost int64
	seen := map[*recording]bool{}
	var add func(rules []*recording)
	add = func(rules []*recording) {
		for _, r := range rules {
			if !seen[r] {
				seen[r] = true
				cost += r.cost
				add(r.uses)
			}
		}
	}
	for _, ms := range selectors {
		add(s.matching(ms))
	}
	return b.spend(cost)
}

func costOf(text string) int64 {
	var size expression.Size
	_ = size.AddText(text) // Beyond a limit, the text is not parsed.
	return size.Memory + size.Compilation
}
