package promql

import (
	"regexp"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
)

// matchingWork returns an upper bound for the work of [Recordings.matching] on some selectors: the size of
// each regular expression times the length of the text that it may be matched with.
func (s *Recordings) matchingWork(selectors ...[]*labels.Matcher) (work int64) {
	for _, ms := range selectors {
		candidates := s.candidates(ms)
		for _, m := range ms {
			if len(candidates) == 0 || isLookup(m) {
				continue
			}
			size := int64(len(m.Value) + expression.RepeatedIn(m.Value))
			values, bytes := textOf(candidates, m.Name)
			work += size * values
			if !listOfValues.MatchString(m.Value) { // A list has no loop, so each of its bytes is compared once.
				work += size * bytes
			}
		}
	}
	return work
}

// listOfValues matches a regular expression that only lists values, as Grafana writes it for a variable.
var listOfValues = regexp.MustCompile(`^\(?(?:[^\\.+*?()\[\]{}^$]|\\\W)*\)?$`)

// isLookup reports whether a matcher only looks a value up, and runs no regular expression.
func isLookup(m *labels.Matcher) bool {
	if m.Type != labels.MatchRegexp && m.Type != labels.MatchNotRegexp {
		return true
	}
	return len(m.SetMatches()) > 0 || !strings.ContainsAny(m.Value, `\.+*?()[]{}^$`)
}

// textOf returns the number and the total length of a label's values in some rules, which are sorted by name.
// Each name counts once.
func textOf(rules []*recording, label string) (values, bytes int64) {
	for i, r := range rules {
		value, ok := r.Labels[label]
		if label == nameLabel {
			value, ok = r.Name, i == 0 || r.Name != rules[i-1].Name
		}
		if ok {
			values++
			bytes += int64(len(value))
		}
	}
	return values, bytes
}
