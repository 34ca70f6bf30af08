package kubemetrics

import (
	"encoding/binary"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Select is the operation that returns series. A [Collector] decodes its records.
type Select struct {
	Selection
	// FromPods names families with [Family.FromPods] that are derived from the owners of pods. Such a
	// series exists only while its ReplicaSet or Job has both a pod and a controller. A family may also be
	// in Families.
	FromPods []string `json:"fromPods,omitempty"`
	// LabelsOnly omits the spans.
	LabelsOnly bool `json:"labelsOnly,omitempty"`
	// Label, if set, omits the spans and all other labels. Each of its values is then one series.
	Label string `json:"label,omitempty"`
	// NamesOnly omits the spans, and replaces each label value by an asterisk.
	NamesOnly bool `json:"namesOnly,omitempty"`
}

func (s *Select) lookup() ([]*Family, error) {
	all, err := s.Selection.lookup()
	for i, name := range s.FromPods {
		f := Lookup(name)
		if f == nil || !f.FromPods || slices.Contains(s.FromPods[:i], name) {
			return nil, fmt.Errorf("the metric %.100q does not follow from pods, or is repeated", name)
		}
		all = append(all, fromPods(f))
	}
	return all, err
}

// Filter returns the filter for the objects that the operation needs in a period. A span that is cut
// off gets a point at the start of the period, so the period must begin before the first window.
func (s *Select) Filter(p period.Period) state.Filter {
	all, _ := s.lookup() // Run reports the error.
	return s.filter(all, p)
}

// Run calls yield with one record for each series.
func (s *Select) Run(source *state.Source, yield func([]byte) error) error {
	all, err := s.lookup()
	if err != nil {
		return err
	}
	var key, record []byte
	sent := map[string]bool{} // the values of s.Label, or the keys for s.NamesOnly
	return s.each(all, &source.Log, s.watched(&source.Log), func(series *Series) error {
		if s.Label != "" {
			value, ok := series.Labels.Get(s.Label)
			if !ok || sent[value] {
				return nil
			}
			sent[value] = true
			series.Labels = append(series.Labels[:0], [2]string{s.Label, value})
		}
		sortLabels(series.Labels)
		for i := 0; s.NamesOnly && i < len(series.Labels); i++ {
			series.Labels[i][1] = "*"
		}
		key = appendKey(key[:0], series.Labels)
		if s.NamesOnly {
			if sent[string(key)] {
				return nil
			}
			sent[string(key)] = true
		}
		record = protowire.AppendBytes(record[:0], key)
		if s.Label == "" && !s.LabelsOnly && !s.NamesOnly {
			record = appendSpans(record, series.Spans)
		}
		return yield(record)
	})
}

// LabelsOf returns the labels of a record of a [Select].
func LabelsOf(record []byte) (state.Labels, error) {
	r := reader{rest: record}
	encoded := r.bytes()
	if r.err != nil {
		return nil, r.err
	}
	_, labels, err := parseKey(encoded)
	return labels, err
}

// appendSpans appends, for each span, the time since the previous one, its length and its value.
func appendSpans(b []byte, spans []Span) []byte {
	var end int64
	for _, s := range spans {
		b = binary.AppendUvarint(b, uint64(s.From-end))
		b = binary.AppendUvarint(b, uint64(s.To-s.From))
		b, end = appendValue(b, s.Value), s.To
	}
	return b
}

const (
	// seriesBytes is the memory of a series or a group without its labels and values: its entries in a map
	// and in a slice, both of which grow by doubling.
	seriesBytes = 200
	// spanBytes is the memory of a span or a run in a slice that grows by doubling.
	spanBytes = 2 * 24
)

// A Collector joins the records of a [Select] from all logs. It is not safe for concurrent use.
type Collector struct {
	period  period.Period
	reserve func(bytes int64) error
	index   map[string]int // into series, by key
	series  []Series
}

// NewCollector returns a collector of the spans within a period. Unless reserve is nil, the collector calls it
// with the memory that each record adds, and [Collector.Add] returns its error.
func NewCollector(p period.Period, reserve func(bytes int64) error) *Collector {
	return &Collector{period: p, reserve: reserve, index: map[string]int{}}
}

// Add adds a record. It does not retain it.
func (c *Collector) Add(record []byte) error {
	r := reader{rest: record}
	encoded := r.bytes()
	if r.err != nil {
		return r.err
	}
	var buffer [4]Span
	spans, hadSpans := buffer[:0], len(r.rest) > 0
	for end := int64(0); len(r.rest) > 0; {
		from := end + int64(r.number())
		s := Span{period.Period{From: from, To: from + int64(r.number())}, r.value()}
		if r.err != nil || s.From < end || s.Empty() {
			return errRecord
		}
		end = s.To
		s.Period = intersect(s.Period, c.period)
		if !s.Empty() {
			spans = append(spans, s)
		}
	}
	if hadSpans && len(spans) == 0 {
		return nil
	}
	size := spanBytes * len(spans)
	i, ok := c.index[string(encoded)]
	if !ok {
		key, labels, err := parseKey(encoded)
		if err != nil {
			return err
		}
		i, size = len(c.series), size+seriesBytes+len(key)+labelBytes*len(labels)
		c.index[key], c.series = i, append(c.series, Series{Labels: labels})
	}
	c.series[i].Spans = append(c.series[i].Spans, spans...)
	if c.reserve == nil {
		return nil
	}
	return c.reserve(int64(size))
}

// Series returns the series in the order of their first records. The labels of each are sorted.
func (c *Collector) Series() []Series {
	for i := range c.series {
		c.series[i].Spans = normalize(c.series[i].Spans)
	}
	return c.series
}
