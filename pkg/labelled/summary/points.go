package summary

import (
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// rare is the set of metrics that agents sample only in every fourth slot.
const rare = 1<<model.NetworkRx | 1<<model.NetworkTx | 1<<model.RootFS | 1<<model.Logs | 1<<model.Ephemeral | model.Extended

// IsRare reports whether agents sample a metric only in every fourth slot.
func IsRare(m model.Metric) bool { return rare&(1<<m) != 0 }

// rareSlots is the longest gap that is filled between two samples of a rare metric, or after the
// last one. It is four slots, plus one for a failed scrape.
const rareSlots = 5

// The indexes of [Columns].
const valueColumn, timeColumn = 0, 1

// Columns returns the columns that [Points] needs for a metric.
func Columns(m model.Metric) []model.Metric {
	return []model.Metric{valueColumn: m, timeColumn: model.Measured}
}

// Span returns the range of slots, in Unix seconds, that is needed for a metric's points between
// two times in Unix milliseconds, if the samples have the given interval. A kubelet's measurement
// may be two slots old when it is sampled.
func Span(m model.Metric, start, end int64, resolution time.Duration) (from, to int64) {
	slot := int64(resolution / time.Second)
	before, after := slot, 2*slot
	if IsRare(m) {
		before *= 2*rareSlots + 1 // two samples, for extrapolation
		after += rareSlots * slot // the next sample, for interpolation
	}
	return start/1000 - before, end/1000 + after
}

// Measurements appends the points of a series to dst, in base units. The series must have the
// metric's [Columns]. Each measurement yields one point, however often it was sampled. A point has
// the time of the kubelet's measurement, so that rates are correct.
//
// A stale marker ends the series in the first slot of its timeline in which it has no sample. Its
// time is the start of that slot, or just after the last measurement, as in remote write.
func Measurements(dst []aggregate.Point, s *query.RunSeries, m model.Metric) []aggregate.Point {
	d := m.Describe()
	// Without the time of its measurements, a pod has no row in the slots between those of a rare metric.
	isSparse := IsRare(m) && s.Kind != model.Volumes
	slots := 0
	for i := range s.Runs {
		slots += s.Runs[i].Len
	}
	dst = slices.Grow(dst, slots)
	series := measurements{points: dst[len(dst):], perBase: float64(d.Unit.PerBase), isCounter: d.Counter}
	for i := range s.Runs {
		run := &s.Runs[i]
		if run.HasColumn(valueColumn) {
			series.add(run)
		}
		next := int64(math.MaxInt64)
		if i+1 < len(s.Runs) {
			next = s.Runs[i+1].From
		}
		mayContinue := isSparse && !run.HasColumn(timeColumn)
		if next == run.End() || mayContinue {
			continue
		}
		if slot, ok := s.Timeline.After(run.Last()); ok && slot < next {
			series.end(slot)
		}
	}
	return append(dst, series.points...) // Unless the markers have outgrown dst, the points are in place.
}

// measurements holds the points of one series while its runs are added.
type measurements struct {
	points    []aggregate.Point
	perBase   float64
	isCounter bool
}

// add adds the values of a run. It omits a measurement that is repeated, or that follows a step back of a clock.
func (m *measurements) add(run *chunk.Run) {
	values, times := run.Column(valueColumn), timesOf(run)
	lastMillis := int64(math.MinInt64)
	if n := len(m.points); n > 0 {
		lastMillis = m.points[n-1].T
		isBeforeMarker := m.points[n-1].IsStale() && int64(times[0])*1000 <= lastMillis
		// Sums need a gauge at once. A counter waits for the next measurement, because a wrong time distorts rates.
		if isBeforeMarker && !m.isCounter {
			lastMillis++
			m.points = append(m.points, aggregate.Point{T: lastMillis, V: float64(values[0]) / m.perBase})
		}
	}
	n := len(m.points)
	m.points = slices.Grow(m.points, run.Len)
	added := convert(m.points[n:n+run.Len], values, times, lastMillis, m.perBase)
	m.points = m.points[:n+added]
}

// timesOf returns the times of a run's measurements, in Unix seconds. If the run lacks them, it writes the slots into
// the absent column.
func timesOf(run *chunk.Run) []uint64 {
	times := run.Column(timeColumn)
	if !run.HasColumn(timeColumn) {
		for i := range times {
			times[i] = uint64(run.Slot(i))
		}
	}
	return times
}

// convert writes a point for each value whose time follows lastMillis and all earlier times, and returns their number.
// Repeated measurements come at random, so the loop overwrites them instead of branching.
func convert(points []aggregate.Point, values, times []uint64, lastMillis int64, perBase float64) (n int) {
	times = times[:len(values)]
	for i, v := range values {
		millis := int64(times[i]) * 1000
		points[n] = aggregate.Point{T: millis, V: float64(v) / perBase}
		if millis > lastMillis {
			n++
		}
		lastMillis = max(lastMillis, millis)
	}
	return n
}

// end adds a stale marker in a slot, unless the series has no point or has already ended.
func (m *measurements) end(slot int64) {
	n := len(m.points)
	if n > 0 && !m.points[n-1].IsStale() {
		m.points = append(m.points, aggregate.Stale(max(slot*1000, m.points[n-1].T+1)))
	}
}

// Points is like [Measurements], but a rare metric gets an additional point in each slot between
// its samples and shortly after the last. A counter is interpolated and extrapolated linearly, and
// a gauge repeats its previous value. Otherwise the one-minute windows that clients use would have
// too few points.
//
// The additional points change when the next sample arrives, so no other system may store them.
func Points(dst []aggregate.Point, s *query.RunSeries, m model.Metric) []aggregate.Point {
	begin := len(dst)
	dst = Measurements(dst, s, m)
	if !IsRare(m) {
		return dst
	}
	intervals := Intervals(nil, s)
	end := len(dst)
	dst = aggregate.AppendFilled(dst, dst[begin:end], m.Describe().Counter, func(t int64) aggregate.Fill {
		slot := intervals.At(t)
		return aggregate.Fill{Slot: slot, Gap: rareSlots*slot + slot/2, After: rareSlots * slot}
	})
	return slices.Delete(dst, begin, end) // The result follows the measurements, and then replaces them.
}

// Since returns the runs from the first one on that has a measurement at or after a time in Unix milliseconds, or else the
// last run. The runs must have [Columns].
func Since(runs []chunk.Run, millis int64) []chunk.Run {
	for ; len(runs) > 1; runs = runs[1:] {
		for _, seconds := range slices.Backward(timesOf(&runs[0])) {
			if int64(seconds)*1000 >= millis {
				return runs
			}
		}
	}
	return runs
}

// Intervals appends the intervals with which the samples of a series were stored to dst.
func Intervals(dst aggregate.Intervals, s *query.RunSeries) aggregate.Intervals {
	for i := range s.Runs {
		run := &s.Runs[i]
		dst = dst.Add(run.From*1000, time.Duration(run.Interval)*time.Second)
	}
	return dst
}

// Lookback returns the default lookback for samples with an interval: a minute, or four slots if that is
// longer. Prometheus' five minutes would keep the series of a dead node in sums for that long.
func Lookback(interval time.Duration) time.Duration {
	return max(time.Minute, (model.StaleSlots+1)*interval)
}

// NeedsHold reports whether [Hold] changes the result of a plain selector.
func NeedsHold(intervals aggregate.Intervals, lookback time.Duration) bool {
	return slices.ContainsFunc(intervals, func(i aggregate.Interval) bool { return Lookback(i.Length) != lookback })
}

// Hold appends the points with which a plain selector with any lookback finds each point for the [Lookback]
// of its own interval.
func Hold(dst, points []aggregate.Point, intervals aggregate.Intervals, lookback time.Duration) []aggregate.Point {
	return aggregate.Hold(dst, points, lookback, func(t int64) time.Duration { return Lookback(intervals.At(t)) })
}
