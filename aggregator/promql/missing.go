package promql

import (
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// MissingMetrics returns the sorted metric names that an expression selects and Rollcall does not
// have. A metric counts as present even if its source is off. For a selector with a pattern that
// matches no name, the result has the matcher, such as __name__=~"etcd_.*".
func MissingMetrics(text string) ([]string, error) { return (*Recordings)(nil).MissingMetrics(text) }

// MissingMetrics is like the function [MissingMetrics], but replaces the names of the rules by the
// metrics that they need. It fails if one of those rules cannot be evaluated.
func (s *Recordings) MissingMetrics(text string) ([]string, error) {
	selectors, err := s.Inputs(text)
	if err != nil {
		return nil, err
	}
	known := slices.Collect(maps.Keys(ownMetrics()))
	var missing []string
	for _, ms := range selectors {
		if slices.ContainsFunc(known, func(name string) bool { return matches(ms, nameLabel, name) }) {
			continue
		}
		for _, m := range ms {
			switch {
			case m.Name != nameLabel:
			case m.Type == labels.MatchEqual:
				missing = append(missing, m.Value)
			default:
				missing = append(missing, m.String())
			}
		}
	}
	slices.Sort(missing)
	return slices.Compact(missing), nil
}

// Inputs returns the matchers of each selector in an expression. It replaces a selector of rules by the
// inputs of those rules, and fails if one of them cannot be evaluated.
func (s *Recordings) Inputs(text string) ([][]*labels.Matcher, error) {
	return s.appendInputs(nil, text, map[*recording]bool{})
}

func (s *Recordings) appendInputs(all [][]*labels.Matcher, text string, seen map[*recording]bool) ([][]*labels.Matcher, error) {
	expr, err := parseText(text)
	if err != nil {
		return nil, Invalidf("invalid expression: %w", err)
	}
	for _, ms := range parser.ExtractSelectors(expr) {
		if len(s.named(ms)) == 0 {
			all = append(all, ms)
		}
		for _, r := range s.matching(ms) {
			if r.err != nil {
				return nil, &InvalidError{r.err}
			}
			if seen[r] {
				continue
			}
			seen[r] = true
			if all, err = s.For(r.Namespace).appendInputs(all, r.Expr, seen); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// parseText parses an expression outside a query, within the limits on its text.
func parseText(text string) (parser.Expr, error) {
	if err := new(textSize).addText(text); err != nil {
		return nil, err
	}
	return parser.NewParser(parser.Options{ExperimentalDurationExpr: true}).ParseExpr(text)
}
