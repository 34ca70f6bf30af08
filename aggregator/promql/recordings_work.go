package promql

import (
	"regexp"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
)

// matchingWork returns an upper bound for the work of [Recordings.matching] on some selectors: the size of
// each regular expression times the length of the text that it may be matched with.
func (s *Recordings) matchingWork(selectors ...[]*labels.Matcher) (work int64) {
	for _, ms := range selectors {
		candidates := s.candidates(ms)
		for _, m := range ms {
			if len(candidates) > 0 && isPattern(m) {
				size := len(m.Value) + expression.RepeatedIn(m.Value)
				work += int64(size) * textOf(candidates, m.Name)
			}
		}
	}
	return work
}

// listOfValues matches a regular expression that only lists values, as Grafana writes it for a variable.
var listOfValues = regexp.MustCompile(`^\(?(?:[^\\.+*?()\[\]{}^$]|\\\W)*\)?$`)

// isPattern reports whether a matcher has a regular expression that is more than a list of values.
func isPattern(m *labels.Matcher) bool {
	return (m.Type == labels.MatchRegexp || m.Type == labels.MatchNotRegexp) && !listOfValues.MatchString(m.Value)
}

// textOf returns the total length of a label in some rules, which are sorted by name. Each name counts once.
func textOf(rules []*recording, label string) (bytes int64) {
	for i, r := range rules {
		value, ok := r.Labels[label]
		if label == nameLabel {
			value, ok = r.Name, i == 0 || r.Name != rules[i-1].Name
		}
		if ok {
			bytes += int64(len(value)) + 1 // Empty text takes time too.
		}
	}
	return bytes
}
