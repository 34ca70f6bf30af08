package summary

import (
	"slices"
	"time"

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

// Columns returns the columns that [Points] needs for a metric.
func Columns(m model.Metric) []model.Metric { return []model.Metric{m, model.Measured} }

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
func Measurements(dst []aggregate.Point, s *query.Series, m model.Metric) []aggregate.Point {
	d := m.Describe()
	perBase := float64(d.Unit.PerBase)
	samples := s.Points()
	begin := len(dst)
	dst = slices.Grow(dst, len(samples))
	// Without the time of its measurements, a pod has no row in the slots between those of a rare metric.
	sparse := IsRare(m) && s.Kind != model.Volumes
	for i := range samples {
		p := &samples[i]
		values := s.Values(p)
		timed := p.Has&2 != 0
		next := aggregate.Point{T: p.Slot * 1000, V: float64(values[0]) / perBase}
		if timed {
			next.T = int64(values[1]) * 1000
		}
		switch n := len(dst); {
		case p.Has&1 == 0:
		case n == begin || dst[n-1].T < next.T: // Otherwise it is repeated, or a clock was set back.
			dst = append(dst, next)
		case dst[n-1].IsStale() && !d.Counter:
			// The series is back with a measurement from before its marker. Sums need a gauge at
			// once. A counter waits for the next measurement, because a wrong time distorts rates.
			dst = append(dst, aggregate.Point{T: dst[n-1].T + 1, V: next.V})
		}
		if continues := i+1 < len(samples) && samples[i+1].Slot == p.Slot+int64(p.Interval); continues {
			continue
		}
		slot, ok := s.Timeline.After(p.Slot)
		if !ok || i+1 < len(samples) && samples[i+1].Slot <= slot || sparse && !timed {
			continue
		}
		if n := len(dst); n > begin && !dst[n-1].IsStale() {
			dst = append(dst, aggregate.Stale(max(slot*1000, dst[n-1].T+1)))
		}
	}
	return dst
}

// Points is like [Measurements], but a rare metric gets an additional point in each slot between
// its samples and shortly after the last. A counter is interpolated and extrapolated linearly, and
// a gauge repeats its previous value. Otherwise the one-minute windows that clients use would have
// too few points.
//
// The additional points change when the next sample arrives, so no other system may store them.
func Points(dst []aggregate.Point, s *query.Series, m model.Metric) []aggregate.Point {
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

// Intervals appends the intervals with which the samples of a series were stored to dst.
func Intervals(dst aggregate.Intervals, s *query.Series) aggregate.Intervals {
	var last int32
	for _, p := range s.Points() {
		if p.Interval != last {
			dst = dst.Add(p.Slot*1000, time.Duration(p.Interval)*time.Second)
			last = p.Interval
		}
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
