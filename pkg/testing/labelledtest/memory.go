// Package labelledtest has a [labelled.Reader] in memory, and a test of that interface's contract.
package labelledtest

import (
	"cmp"
	"context"
	"iter"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// Memory is a [labelled.Reader]. Set its fields before its first use, or call Append at any time.
type Memory struct {
	// Series may be in any order.
	Series    []labelled.Series
	Collected []labelled.Collection

	mu sync.Mutex
}

// Sample returns a sample for [Batch]. pairs are the names and values of its other labels.
func Sample(metric string, v float64, pairs ...string) labelled.Sample {
	return labelled.Sample{Labels: labels.FromStrings(append([]string{"__name__", metric}, pairs...)...), V: v}
}

// Batch returns a reading at a time in Unix seconds. Samples without a time get that one.
func Batch(source labelled.Source, at int64, interval time.Duration, samples ...labelled.Sample) labelled.Batch {
	seconds := int64(interval / time.Second)
	from := at - at%seconds
	samples = slices.Clone(samples)
	for i := range samples {
		samples[i].T = cmp.Or(samples[i].T, at*1000)
	}
	return labelled.Batch{Source: source, Period: period.Period{From: from, To: from + seconds}, Samples: samples}
}

// Append adds a batch, which must follow the previous one of its source.
func (m *Memory) Append(b labelled.Batch) {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := slices.IndexFunc(m.Collected, func(c labelled.Collection) bool { return c.Source == b.Source })
	if i < 0 {
		i, m.Collected = len(m.Collected), append(m.Collected, labelled.Collection{Source: b.Source})
	}
	c, during := &m.Collected[i], period.Set{b.Period}
	c.Interval, c.Enabled = time.Duration(b.Period.To-b.Period.From)*time.Second, c.Enabled.Union(during)
	if b.Final {
		c.Final = c.Final.Union(during)
	}
	if b.Err != nil {
		c.Why = b.Err.Error()
		return
	}
	c.Stored = c.Stored.Union(during)
	for _, metric := range b.Dropped {
		if c.Dropped == nil {
			c.Dropped = map[string]period.Set{}
		}
		c.Dropped[metric] = c.Dropped[metric].Union(during)
	}

	now, samples := b.Period.From*1000, map[labels.Labels]aggregate.Point{}
	for _, s := range b.Samples {
		now, samples[s.Labels] = max(now, s.T), aggregate.Point{T: s.T, V: s.V}
	}
	for i := range m.Series {
		s := &m.Series[i]
		if s.Source != b.Source || slices.Contains(b.Dropped, s.Labels.Get("__name__")) {
			continue
		}
		last := s.Points[len(s.Points)-1]
		if p, ok := samples[s.Labels]; ok && p.T > last.T {
			s.Points = append(s.Points, p)
		} else if !ok && !last.IsStale() {
			s.Points = append(s.Points, aggregate.Point{T: max(now, last.T+1), V: math.Float64frombits(value.StaleNaN)})
		}
		delete(samples, s.Labels)
	}
	for ls, p := range samples {
		m.Series = append(m.Series, labelled.Series{Labels: ls, Source: b.Source, Interval: c.Interval, Points: []aggregate.Point{p}})
	}
}

// Collections implements [labelled.Reader].
func (m *Memory) Collections(ctx context.Context, p period.Period) (all []labelled.Collection, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.Collected {
		within := labelled.Collection{Source: c.Source, Interval: c.Interval, Enabled: c.Enabled.Within(p), Stored: c.Stored.Within(p)}
		within.Final = c.Final.Within(p)
		for metric, set := range c.Dropped {
			set = set.Within(p)
			if len(set) == 0 {
				continue
			}
			if within.Dropped == nil {
				within.Dropped = map[string]period.Set{}
			}
			within.Dropped[metric] = set
		}
		if !within.Stored.Contains(within.Enabled) {
			within.Why = c.Why
		}
		if len(within.Enabled) > 0 {
			all = append(all, within)
		}
	}
	slices.SortFunc(all, func(a, b labelled.Collection) int { return cmp.Compare(a.Source, b.Source) })
	return all, ctx.Err()
}

// Select implements [labelled.Reader].
func (m *Memory) Select(ctx context.Context, start, end int64, matchers []*labels.Matcher) iter.Seq2[labelled.Series, error] {
	return func(yield func(labelled.Series, error) bool) {
		m.mu.Lock()
		all := slices.Clone(m.Series)
		m.mu.Unlock()
		slices.SortFunc(all, func(a, b labelled.Series) int {
			return cmp.Or(cmp.Compare(a.Labels.Get("__name__"), b.Labels.Get("__name__")), labels.Compare(a.Labels, b.Labels))
		})
		for _, s := range all {
			if ctx.Err() != nil {
				yield(labelled.Series{}, ctx.Err())
				return
			}
			if slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches(s.Labels.Get(m.Name)) }) {
				continue
			}
			s.Points = slices.DeleteFunc(slices.Clone(s.Points), func(p aggregate.Point) bool { return p.T < start || p.T > end })
			if len(s.Points) > 0 && !yield(s, nil) {
				return
			}
		}
	}
}
