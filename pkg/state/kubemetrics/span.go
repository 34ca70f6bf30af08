package kubemetrics

import (
	"cmp"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Series is a label set and its values over time.
type Series struct {
	// Labels includes __name__ and job. No value is empty.
	Labels state.Labels
	// Spans are sorted and do not overlap. Two that touch have different values.
	Spans []Span
}

// At returns the value at a time in Unix seconds, if the series has one then.
func (s *Series) At(t int64) (value float64, ok bool) {
	for _, span := range s.Spans {
		if span.From <= t && t < span.To {
			return span.Value, true
		}
	}
	return 0, false
}

// A Span is a period in which a series has one value.
type Span struct {
	period.Period
	Value float64
}

// normalize establishes the invariant of [Series.Spans], in place. Where spans with different values
// overlap, the one that begins later ends the other.
func normalize(spans []Span) []Span {
	if len(spans) < 2 {
		return spans
	}
	slices.SortStableFunc(spans, func(a, b Span) int { return cmp.Compare(a.From, b.From) })
	joined := spans[:0]
	for _, s := range spans {
		if n := len(joined) - 1; n >= 0 && joined[n].Value != s.Value {
			joined[n].To = min(joined[n].To, s.From)
			if joined[n].Empty() {
				joined = joined[:n]
			}
		}
		if n := len(joined) - 1; n >= 0 && joined[n].Value == s.Value && joined[n].To >= s.From {
			joined[n].To = max(joined[n].To, s.To)
		} else {
			joined = append(joined, s)
		}
	}
	return joined
}

func intersect(a, b period.Period) period.Period {
	return period.Period{From: max(a.From, b.From), To: min(a.To, b.To)}
}

// Points appends the PromQL samples of spans to dst: one at the start of each span, one at each multiple
// of the resolution, and a stale marker wherever the series ends.
func Points(dst []aggregate.Point, spans []Span, resolution time.Duration) []aggregate.Point {
	for i, s := range spans {
		dst = s.appendPoints(dst, resolution)
		if i+1 == len(spans) || spans[i+1].From > s.To {
			dst = aggregate.EndAt(dst, s.To*1000)
		}
	}
	return dst
}

func (s Span) appendPoints(dst []aggregate.Point, resolution time.Duration) []aggregate.Point {
	slot := max(1, int64(resolution/time.Second))
	dst = append(dst, aggregate.Point{T: s.From * 1000, V: s.Value})
	for t := s.From - s.From%slot + slot; t < s.To; t += slot {
		dst = append(dst, aggregate.Point{T: t * 1000, V: s.Value})
	}
	return dst
}
