package seriesset

import (
	"math"
	"sort"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// A Sampling selects the points of piecewise constant series. Times are in Unix milliseconds.
type Sampling struct {
	Start, End, Slot int64 // inclusive
	// Period is the time whose spans are needed. A span that it cuts begins before a range, so
	// that the range gets no additional point.
	Period period.Period
	// Sparse omits the points between the first and the last of each span.
	Sparse bool
}

// A run is the points of one span, or a stale marker.
type run struct {
	index       int   // of its first point in the series
	first, last int64 // times
	value       float64
}

// runBytes is the size of a run.
const runBytes = 32

// Add adds a series to the set if it has any points: one where a span begins, one at each slot, and
// a stale marker where no span follows. The points are computed when they are read.
func (s Sampling) Add(set *Set, l labels.Labels, spans []kubemetrics.Span) error {
	var runs []run
	n, slot, sparse := 0, s.Slot, s.Sparse
	for i, span := range spans {
		r := run{index: n, first: span.From * 1000, value: span.Value}
		end := span.To * 1000
		if r.first < s.Start {
			r.first = (s.Start + slot - 1) / slot * slot
		}
		if last := min(end-1, s.End); r.first <= last {
			r.last = max(r.first, last/slot*slot)
			more := int(r.last/slot - r.first/slot)
			if sparse {
				more = min(more, 1)
			}
			runs = append(runs, r)
			n += 1 + more
		}
		if n > 0 && end <= s.End && (i+1 == len(spans) || spans[i+1].From > span.To) {
			runs = append(runs, run{n, end, end, math.Float64frombits(value.StaleNaN)})
			n++
		}
	}
	if n == 0 {
		return nil
	}
	if err := set.Reserve(int64(cap(runs)) * runBytes); err != nil {
		return err
	}
	return set.Add(&Series{labels: l, Len: n, runs: runs, At: func(i int) aggregate.Point {
		r := &runs[sort.Search(len(runs), func(j int) bool { return runs[j].index > i })-1]
		switch {
		case i == r.index:
			return aggregate.Point{T: r.first, V: r.value}
		case sparse:
			return aggregate.Point{T: r.last, V: r.value}
		}
		return aggregate.Point{T: (r.first/slot + int64(i-r.index)) * slot, V: r.value}
	}})
}
