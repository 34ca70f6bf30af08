package promql

import (
	"math"
	"sort"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// denseMatrix is the longest range selector that has a point at every slot if it is the whole query.
const denseMatrix = time.Hour

// ignoresRepetitions lists the functions whose result depends only on the first and the last point of
// each span.
var ignoresRepetitions = map[string]bool{
	"last_over_time": true, "min_over_time": true, "max_over_time": true, "present_over_time": true, "absent_over_time": true,
	"changes": true, "resets": true,
}

// A sampling selects the points of piecewise constant series. Times are in Unix milliseconds.
type sampling struct {
	start, end, slot int64 // inclusive
	// period is the time whose spans are needed. A span that it cuts begins before a range, so
	// that the range gets no additional point.
	period period.Period
	// sparse omits the points between the first and the last of each span.
	sparse bool
}

// samplingOf returns the sampling for a selector.
func (q *querier) samplingOf(hints *storage.SelectHints) sampling {
	s := sampling{start: max(0, hints.Start), end: hints.End, slot: q.cfg.Resolution.Milliseconds()}
	if q.measured {
		s.end = min(s.end, time.Now().UnixMilli())
	}
	s.period = period.Period{From: max(0, s.start-1) / 1000, To: s.end/1000 + 1}
	if hints.Range == 0 { // The value is the state at the step, so the lookback is not needed.
		s.period.From = max(0, q.firstStep(hints)) / 1000
		s.start = s.period.From * 1000
	} else {
		s.sparse = q.longMatrix || hints.Step == 0 && ignoresRepetitions[hints.Func]
	}
	return s
}

// A run is the points of one span, or a stale marker.
type run struct {
	index       int   // of its first point in the series
	first, last int64 // times
	value       float64
}

// runBytes is the size of a run.
const runBytes = 32

// add adds a series to the set if it has any points: one where a span begins, one at each slot, and
// a stale marker where no span follows. The points are computed when they are read.
func (s sampling) add(set *seriesSet, l labels.Labels, spans []kubemetrics.Span) error {
	var runs []run
	n, slot, sparse := 0, s.slot, s.sparse
	for i, span := range spans {
		r, end := run{index: n, first: span.From * 1000, value: span.Value}, span.To*1000
		if r.first < s.start {
			r.first = (s.start + slot - 1) / slot * slot
		}
		if last := min(end-1, s.end); r.first <= last {
			r.last = max(r.first, last/slot*slot)
			more := int(r.last/slot - r.first/slot)
			if sparse {
				more = min(more, 1)
			}
			runs, n = append(runs, r), n+1+more
		}
		if n > 0 && end <= s.end && (i+1 == len(spans) || spans[i+1].From > span.To) {
			runs, n = append(runs, run{n, end, end, math.Float64frombits(value.StaleNaN)}), n+1
		}
	}
	if n == 0 {
		return nil
	}
	if err := set.take(int64(cap(runs)) * runBytes); err != nil {
		return err
	}
	return set.add(&series{labels: l, len: n, runs: runs, at: func(i int) aggregate.Point {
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
