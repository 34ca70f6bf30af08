package aggregate

import (
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A Point is a PromQL sample, or a stale marker.
type Point struct {
	T int64 // Unix milliseconds
	V float64
}

// staleNaN is the value of Prometheus' stale marker.
const staleNaN = 0x7ff0000000000002

// IsStale reports whether p is a stale marker: the series has no value from then on, until its
// next point.
func (p Point) IsStale() bool { return math.Float64bits(p.V) == staleNaN }

// EndAt ends a series with a stale marker at t, in Unix milliseconds, unless it has ended earlier. It
// removes the points from t on.
func EndAt(points []Point, t int64) []Point {
	for len(points) > 0 && points[len(points)-1].T >= t {
		points = points[:len(points)-1]
	}
	if n := len(points); n > 0 && !points[n-1].IsStale() {
		points = append(points, Point{t, math.Float64frombits(staleNaN)})
	}
	return points
}

// Rare is the set of metrics that agents sample only in every fourth slot.
const Rare = 1<<model.NetworkRx | 1<<model.NetworkTx | 1<<model.RootFS | 1<<model.Logs | 1<<model.Ephemeral | model.Extended

// rareSlots is the longest gap that is filled between two samples of a rare metric, or after the
// last one. It is four slots, plus one for a failed scrape.
const rareSlots = 5

// Columns returns the columns that [Points] needs for a metric.
func Columns(m model.Metric) []model.Metric { return []model.Metric{m, model.Measured} }

// Span returns the range of slots, in Unix seconds, that is needed for a metric's points between
// two times in Unix milliseconds. A kubelet's measurement may be two slots old when it is sampled.
func Span(m model.Metric, start, end int64, resolution time.Duration) (from, to int64) {
	slot := int64(resolution / time.Second)
	before, after := slot, 2*slot
	if Rare&(1<<m) != 0 {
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
func Measurements(dst []Point, s *query.Series, m model.Metric) []Point {
	d := m.Describe()
	perBase := float64(d.Unit.PerBase)
	samples, begin := s.Points(), len(dst)
	dst = slices.Grow(dst, len(samples))
	// Without the time of its measurements, a pod has no row in the slots between those of a rare metric.
	sparse := Rare&(1<<m) != 0 && s.Kind != model.Volumes
	for i := range samples {
		p := &samples[i]
		values, timed := s.Values(p), p.Has&2 != 0
		next := Point{p.Slot * 1000, float64(values[0]) / perBase}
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
			dst = append(dst, Point{dst[n-1].T + 1, next.V})
		}
		slot, ok := s.Timeline.After(p.Slot)
		if !ok || i+1 < len(samples) && samples[i+1].Slot <= slot || sparse && !timed {
			continue
		}
		if n := len(dst); n > begin && !dst[n-1].IsStale() {
			dst = append(dst, Point{max(slot*1000, dst[n-1].T+1), math.Float64frombits(staleNaN)})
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
func Points(dst []Point, s *query.Series, m model.Metric, resolution time.Duration) []Point {
	begin := len(dst)
	dst = Measurements(dst, s, m)
	if Rare&(1<<m) == 0 {
		return dst
	}
	fill := Fill{Slot: resolution, Gap: rareSlots*resolution + resolution/2, After: rareSlots * resolution, Counter: m.Describe().Counter}
	end := len(dst)
	return slices.Delete(fill.Append(dst, dst[begin:end]), begin, end) // The result follows the measurements, and then replaces them.
}

// A Fill describes the additional points of a series that is not measured in every slot.
type Fill struct {
	// Slot is the distance between the points. It must be at least a millisecond.
	Slot time.Duration
	// Gap is the longest time between two measurements that is filled, and After is the time that is
	// filled after the last.
	Gap, After time.Duration
	Counter    bool
}

// Append appends the measurements and the additional points to dst.
func (f Fill) Append(dst, measurements []Point) []Point {
	fill := filler{slot: f.Slot.Milliseconds(), gap: f.Gap.Milliseconds(), reach: f.After.Milliseconds(), counter: f.Counter}
	for _, next := range measurements {
		if next.IsStale() {
			dst = fill.after(dst, next.T)
			fill.last = Point{}
		} else {
			dst = fill.between(dst, next)
			fill.last, fill.before = next, fill.last
		}
		dst = append(dst, next)
	}
	return fill.after(dst, math.MaxInt64)
}

// A filler creates the points of a [Fill].
type filler struct {
	slot, gap, reach int64 // milliseconds
	counter          bool
	last, before     Point // the last two measured points since a stale marker, or zero
}

// between appends the points between the last one and the next.
func (f *filler) between(dst []Point, next Point) []Point {
	if f.last.T == 0 || next.T-f.last.T > f.gap {
		return dst // a gap
	}
	rise := 0.0 // per millisecond
	if f.counter && next.V >= f.last.V {
		rise = (next.V - f.last.V) / float64(next.T-f.last.T)
	}
	return f.fill(dst, rise, next.T-f.slot/2)
}

// after appends the points after the last one and before end.
func (f *filler) after(dst []Point, end int64) []Point {
	if f.last.T == 0 || f.counter && (f.before.T == 0 || f.last.V < f.before.V) {
		return dst
	}
	rise := 0.0
	if f.counter {
		rise = (f.last.V - f.before.V) / float64(f.last.T-f.before.T)
	}
	return f.fill(dst, rise, min(end, f.last.T+f.reach+1))
}

// fill appends a point for each slot after the last point and before end.
func (f *filler) fill(dst []Point, rise float64, end int64) []Point {
	for t := f.last.T + f.slot; t < end; t += f.slot {
		dst = append(dst, Point{t, f.last.V + rise*float64(t-f.last.T)})
	}
	return dst
}
