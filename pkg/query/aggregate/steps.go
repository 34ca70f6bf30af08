package aggregate

import (
	"math"
	"slices"
)

// Steps sets the value of each step, or NaN if there is none. Step i is at t = start + i*step, and
// its window is (t-length, t]. All times are in milliseconds. The points must be sorted by time.
// A stale marker ends the value of a plain selector, and the other functions ignore it. argument is the
// horizon of predict_linear in seconds, or the quantile of [Quantile], which must be from 0 to 1.
func (f Function) Steps(values []float64, points []Point, start, step, length int64, argument float64) {
	f.StepsOr(math.NaN(), values, points, start, step, length, argument)
}

// StepsOr is like [Function.Steps], but sets a step without a value to none. It is for series in which
// NaN is a value.
func (f Function) StepsOr(none float64, values []float64, points []Point, start, step, length int64, argument float64) {
	if f == "" {
		selectSteps(none, values, points, start, step, length)
		return
	}
	isCounter := f == "rate" || f == "increase"
	rising := isCounter && isRising(points)
	if !rising && hasMarker(points) { // A marker is NaN, and so never rises.
		points = slices.DeleteFunc(slices.Clone(points), Point.IsStale)
		rising = isCounter && isRising(points)
	}
	per := 0.0 // the period to which a counter's growth is scaled, in milliseconds
	switch {
	case rising && f == "rate":
		per = 1000
	case rising && f == "increase":
		per = float64(length)
	}
	value := functions[f]
	w := window{rising: rising, argument: argument}
	if f == Quantile {
		w.buffer = new([]float64)
	}
	var begins, ends cursor
	for i := range values {
		end := start + int64(i)*step
		from, to := begins.after(points, end-length), ends.after(points, end)
		values[i] = none
		if from >= to {
			continue
		}
		if first, last := points[from], points[to-1]; per > 0 && coversWindow(first, last, to-from, end-length, end) {
			values[i] = slope(first, last, per)
			continue
		}
		w.points = points[from:to]
		w.from, w.to = end-length, end
		if v, ok := value(w); ok {
			values[i] = v
		}
	}
}

// coversWindow reports whether count points of a counter without resets extend to both ends of the window (from, to], as they
// usually do. Prometheus' extrapolation then equals their slope.
func coversWindow(first, last Point, count int, from, to int64) bool {
	measured := last.T - first.T
	reachesEnds := max(first.T-from, to-last.T)*int64(count-1) <= measured
	return measured > 0 && reachesEnds && first.V >= last.V-first.V
}

// slope returns the growth between two points, scaled to a period in milliseconds.
func slope(first, last Point, per float64) float64 {
	return (last.V - first.V) * per / float64(last.T-first.T)
}

// selectSteps implements [Function.StepsOr] for a plain selector.
func selectSteps(none float64, values []float64, points []Point, start, step, length int64) {
	var ends cursor
	for i := range values {
		end := start + int64(i)*step
		values[i] = none
		if to := ends.after(points, end); to > 0 && points[to-1].T > end-length {
			values[i] = points[to-1].V
		}
	}
}

// isRising reports whether no value is NaN or below its predecessor.
func isRising(points []Point) bool {
	previous := math.Inf(-1)
	for _, p := range points {
		rises := previous <= p.V
		if !rises {
			return false
		}
		previous = p.V
	}
	return true
}

func hasMarker(points []Point) bool {
	for _, p := range points {
		if p.IsStale() {
			return true
		}
	}
	return false
}

// A cursor finds ascending times in some points. Steps are regular, so it first moves as far as the last time.
type cursor struct{ at, stride int }

// after returns the index of the first point after a time.
func (c *cursor) after(points []Point, t int64) int {
	i := min(c.at+c.stride, len(points))
	for i > c.at && points[i-1].T > t {
		i--
	}
	for i < len(points) && points[i].T <= t {
		i++
	}
	c.stride = i - c.at
	c.at = i
	return i
}
