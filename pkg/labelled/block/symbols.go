package block

import (
	"encoding/binary"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
)

// A symbolTable holds the strings of a block's index.
type symbolTable struct {
	// encoded is the beginning of the index, and spans has the position of each string in it.
	encoded string
	spans   []span
}

type span struct{ from, to int32 }

// read reads the table, and reports whether it has changed. Successive blocks mostly have the same.
func (t *symbolTable) read(d *decoder) (changed bool) {
	index := d.rest
	if n := len(t.encoded); 0 < n && n <= len(index) && string(index[:n]) == t.encoded {
		d.rest = index[n:]
		return false
	}
	count := d.number(min(maxSymbols, len(index)))
	spans := slices.Grow(t.spans[:0], count)
	end := len(index) - len(d.rest)
	for range count {
		length, size := binary.Uvarint(index[end:])
		if size <= 0 || length > uint64(len(index)-end-size) {
			d.fail()
			break
		}
		from := end + size
		end = from + int(length)
		spans = append(spans, span{int32(from), int32(end)})
	}
	*t = symbolTable{}
	if !d.failed {
		*t = symbolTable{string(index[:end]), spans}
		d.rest = index[end:]
	}
	return true
}

func (t *symbolTable) len() int { return len(t.spans) }

func (t *symbolTable) at(i int) string { return t.encoded[t.spans[i].from:t.spans[i].to] }

// index returns the position of a string, or −1.
func (t *symbolTable) index(s string) int {
	return slices.IndexFunc(t.spans, func(at span) bool { return t.encoded[at.from:at.to] == s })
}

// symbolLabels has the names and values of a series in turn, as positions in a [symbolTable].
type symbolLabels []int

// get returns the value of a label, or −1.
func (l symbolLabels) get(name int) int {
	for i := 0; i < len(l); i += 2 {
		if l[i] == name {
			return l[i+1]
		}
	}
	return -1
}

// A symbolMatcher applies a matcher to the series of one block. They have few distinct values, so it runs a regular
// expression once for each.
type symbolMatcher struct {
	*labels.Matcher
	symbols *symbolTable
	name    int // −1 if no series has the label
	// ifAbsent is the result for a series without the label, and results has those for values.
	ifAbsent bool
	results  map[int]bool
}

// symbolMatchers converts the matchers of the labels other than the metric's name.
func symbolMatchers(ms []*labels.Matcher, symbols *symbolTable) []symbolMatcher {
	all := make([]symbolMatcher, 0, len(ms))
	for _, m := range ms {
		if m.Name != metricLabel {
			all = append(all, symbolMatcher{m, symbols, symbols.index(m.Name), m.Matches(""), map[int]bool{}})
		}
	}
	return all
}

func (m *symbolMatcher) matches(series symbolLabels) bool {
	value := series.get(m.name)
	if value < 0 {
		return m.ifAbsent
	}
	if m.Type == labels.MatchEqual || m.Type == labels.MatchNotEqual {
		return m.Matches(m.symbols.at(value))
	}
	result, known := m.results[value]
	if !known {
		result = m.Matches(m.symbols.at(value))
		m.results[value] = result
	}
	return result
}

// appendLabels appends the labels of a series, and reports whether they are valid for a metric.
func appendLabels(dst []labels.Label, series symbolLabels, symbols *symbolTable, metric string) (_ []labels.Label, valid bool) {
	size := 0
	previous := ""
	ofMetric := ""
	for i := 0; i < len(series); i += 2 {
		l := labels.Label{Name: symbols.at(series[i]), Value: symbols.at(series[i+1])}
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
