package promql

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
)

// matchingWork returns an upper bound for the work of [Recordings.matching] on some selectors: the size of
// each regular expression times the length of the text that it may be matched with.
func (s *Recordings) matchingWork(selectors ...[]*labels.Matcher) (work int64) {
	for _, ms := range selectors {
		if !slices.ContainsFunc(ms, isPattern) {
			continue
		}
		candidates := s.candidates(ms)
		for _, m := range ms {
			if isPattern(m) {
				size := len(m.Value) + expression.RepeatedIn(m.Value)
				work += int64(size) * textOf(candidates, m.Name)
			}
		}
	}
	return work
}

// isPattern reports whether a matcher has a regular expression that is more than a list of values.
func isPattern(m *labels.Matcher) bool {
	return (m.Type == labels.MatchRegexp || m.Type == labels.MatchNotRegexp) && len(m.SetMatches()) == 0
}

// textOf returns the total length of a label in some rules.
func textOf(rules []*recording, label string) (bytes int64) {
	for _, r := range rules {
		if label == nameLabel {
			bytes += int64(len(r.Name))
		} else if value, ok := r.Labels[label]; ok {
			bytes += int64(len(value)) + 1 // Empty text takes time too.
		}
	}
	return bytes
}
