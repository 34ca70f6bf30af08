package block

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"
)

// A symbolPair is a label, as positions among the symbols of a block.
type symbolPair struct{ name, value int }

// A symbolMatcher applies a matcher to the series of one block. They have few distinct values, so it runs a regular
// expression once for each.
type symbolMatcher struct {
	*labels.Matcher
	symbols []string
	name    int // −1 if no series has the label
	// ifAbsent is the result for a series without the label, and results has those for values.
	ifAbsent bool
	results  map[int]bool
}

// symbolMatchers converts the matchers of the labels other than the metric's name.
func symbolMatchers(ms []*labels.Matcher, symbols []string) []symbolMatcher {
	all := make([]symbolMatcher, 0, len(ms))
	for _, m := range ms {
		if m.Name != metricLabel {
			all = append(all, symbolMatcher{m, symbols, slices.Index(symbols, m.Name), m.Matches(""), map[int]bool{}})
		}
	}
	return all
}

func (m *symbolMatcher) matches(series []symbolPair) bool {
	i := slices.IndexFunc(series, func(l symbolPair) bool { return l.name == m.name })
	if i < 0 {
		return m.ifAbsent
	}
	value := series[i].value
	if m.Type == labels.MatchEqual || m.Type == labels.MatchNotEqual {
		return m.Matches(m.symbols[value])
	}
	result, known := m.results[value]
	if !known {
		result = m.Matches(m.symbols[value])
		m.results[value] = result
	}
	return result
}

// appendLabels appends the labels of a series, and reports whether they are valid for a metric.
func appendLabels(dst []labels.Label, series []symbolPair, symbols []string, metric string) (_ []labels.Label, valid bool) {
	size := 0
	previous := ""
	ofMetric := ""
	for _, pair := range series {
		l := labels.Label{Name: symbols[pair.name], Value: symbols[pair.value]}
		size += len(l.Name) + len(l.Value)
		if size > MaxLabelBytes || l.Name <= previous {
			return dst, false
		}
		if l.Name == metricLabel {
			ofMetric = l.Value
		}
		dst = append(dst, l)
		previous = l.Name
	}
	return dst, ofMetric == metric
}
