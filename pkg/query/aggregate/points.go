package aggregate

import (
	"math"
	"sort"
	"time"
)

// A Point is a PromQL sample, or a stale marker.
type Point struct {
	T int64 // Unix milliseconds
	V float64
}

// staleNaN is the value of Prometheus' stale marker.
const staleNaN = 0x7ff0000000000002

// Stale returns a stale marker at t, in Unix milliseconds.
func Stale(t int64) Point { return Point{t, math.Float64frombits(staleNaN)} }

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
		points = append(points, Stale(t))
	}
	return points
}

// EndUntil is like [EndAt], but keeps the points from the time resumed on.
func EndUntil(points []Point, t, resumed int64) []Point {
	if t >= resumed {
		return points
	}
	later := sort.Search(len(points), func(i int) bool { return points[i].T >= resumed })
	return append(EndAt(points[:later:later], t), points[later:]...)
}

// Between returns the points from start through end, in Unix milliseconds.
func Between(points []Point, start, end int64) []Point {
	from := sort.Search(len(points), func(i int) bool { return points[i].T >= start })
	to := sort.Search(len(points), func(i int) bool { return points[i].T > end })
	return points[from:max(from, to)]
}

// A Fill describes the additional points that follow a measurement of a series that is not measured in
// every slot. The zero Fill adds none.
type Fill struct {
	// Slot is the distance between the points.
	Slot time.Duration
	// Gap is the longest time between two measurements that is filled, and After is the time that is
	// filled after the last.
	Gap, After time.Duration
}

// AppendFilled appends the measurements and the additional points to dst. fillAt returns the fill for
// a measurement, given its time.
func AppendFilled(dst, measurements []Point, counter bool, fillAt func(t int64) Fill) []Point {
	f := filler{counter: counter}
	for _, next := range measurements {
		if next.IsStale() {
			dst = f.after(dst, next.T)
			f.last = Point{}
		} else {
			fill := fillAt(next.T)
			f.gap = max(f.gap, fill.Gap.Milliseconds()) // After a change of the interval, the next may be due later.
			dst = f.between(dst, next)
			f.last, f.before = next, f.last
			f.slot, f.gap, f.reach = fill.Slot.Milliseconds(), fill.Gap.Milliseconds(), fill.After.Milliseconds()
		}
		dst = append(dst, next)
	}
	return f.after(dst, math.MaxInt64)
}

// A filler creates the points of [AppendFilled].
type filler struct {
	slot, gap, reach int64 // of the last point, in milliseconds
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
	for t := f.last.T + f.slot; f.slot > 0 && t < end; t += f.slot {
		dst = append(dst, Point{t, f.last.V + rise*float64(t-f.last.T)})
	}
	return dst
}
