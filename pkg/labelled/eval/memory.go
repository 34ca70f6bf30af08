package eval

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A Memory is a [labelled.Reader] of the parts of one node's history that several agents have returned.
// The parts may overlap. The zero Memory is empty. Nothing may be added while it is read.
type Memory struct {
	series      map[string]*labelled.Series // by encoded labels
	collections []labelled.Collection
}

// Add adds a record of [Select], and returns the bytes that it retains at most.
func (m *Memory) Add(record []byte) (bytes int, _ error) {
	s, err := decodeSeries(record, new(labels.ScratchBuilder))
	if err != nil {
		return 0, err
	}
	m.AddSeries(s)
	return entryBytes + 2*int(s.Labels.ByteSize()) + pointBytes*(len(s.Points)+len(s.Intervals)), nil
}

// AddSeries adds a part of a series, and retains its points. Of two points with the same time, the one
// that was added first remains.
func (m *Memory) AddSeries(s labelled.Series) {
	if m.series == nil {
		m.series = map[string]*labelled.Series{}
	}
	key := string(s.Labels.Bytes(nil))
	known := m.series[key]
	if known == nil {
		m.series[key] = &s
		return
	}
	known.Intervals = mergeIntervals(known, &s)
	points := slices.Concat(known.Points, s.Points)
	slices.SortStableFunc(points, func(a, b aggregate.Point) int { return cmp.Compare(a.T, b.T) })
	known.Points = slices.CompactFunc(points, func(a, b aggregate.Point) bool { return a.T == b.T })
	known.Interval = max(known.Interval, s.Interval)
}

// mergeIntervals returns the intervals of the points of two parts of a series.
func mergeIntervals(parts ...*labelled.Series) (merged aggregate.Intervals) {
	var all aggregate.Intervals
	for _, s := range parts {
		all = append(all, s.Intervals...)
		if len(s.Intervals) == 0 && len(s.Points) > 0 {
			all = append(all, aggregate.Interval{From: s.Points[0].T, Length: s.Interval})
		}
	}
	slices.SortStableFunc(all, func(a, b aggregate.Interval) int { return cmp.Compare(a.From, b.From) })
	for _, i := range all {
		merged = merged.Add(i.From, i.Length)
	}
	return merged
}

// AddCollection adds the periods of a source.
func (m *Memory) AddCollection(c labelled.Collection) {
	i := slices.IndexFunc(m.collections, func(known labelled.Collection) bool { return known.Source == c.Source })
	if i < 0 {
		i = len(m.collections)
		m.collections = append(m.collections, labelled.Collection{Source: c.Source, Dropped: map[string]period.Set{}})
	}
	known := &m.collections[i]
	known.Interval = max(known.Interval, c.Interval)
	known.Why = cmp.Or(c.Why, known.Why)
	known.Enabled = known.Enabled.Union(c.Enabled)
	known.Stored = known.Stored.Union(c.Stored)
	known.Final = known.Final.Union(c.Final)
	for metric, periods := range c.Dropped {
		known.Dropped[metric] = known.Dropped[metric].Union(periods)
	}
}

// Collections implements [labelled.Reader].
func (m *Memory) Collections(_ context.Context, p period.Period) (all []labelled.Collection, _ error) {
	for _, c := range m.collections {
		c.Enabled = c.Enabled.Within(p)
		c.Stored = c.Stored.Within(p)
		c.Final = c.Final.Within(p)
		c.Dropped = maps.Clone(c.Dropped)
		for metric, periods := range c.Dropped {
			c.Dropped[metric] = periods.Within(p)
		}
		if len(c.Enabled) > 0 {
			all = append(all, c)
		}
	}
	return all, nil
}

// Select implements [labelled.Reader].
func (m *Memory) Select(_ context.Context, start, end int64, matchers []*labels.Matcher) iter.Seq2[labelled.Series, error] {
	return func(yield func(labelled.Series, error) bool) {
		var points []aggregate.Point
		for _, s := range slices.SortedFunc(maps.Values(m.series), func(a, b *labelled.Series) int {
			return cmp.Or(strings.Compare(a.Labels.Get(model.NameLabel), b.Labels.Get(model.NameLabel)), labels.Compare(a.Labels, b.Labels))
		}) {
			if !model.Matchers(matchers).MatchSeries(s.Labels) {
				continue
			}
			part := *s
			points = append(points[:0], aggregate.Between(s.Points, start, end)...)
			part.Points = points
			if len(points) > 0 && !yield(part, nil) {
				return
			}
		}
	}
}
