package aggregate

import (
	"fmt"
	"math"
)

// A Function reduces the points in a window to one value, like the PromQL function of the same
// name. The empty Function is a plain selector, which returns the last value.
type Function string

// A window holds the points in the interval (from, to], in Unix milliseconds. It has at least one
// point.
type window struct {
	points   []Point
	from, to int64
	// rising reports that the series never decreases.
	rising bool
	// argument is that of [Function.Steps].
	argument float64
	// buffer is set only for quantile.
	buffer *[]float64
}

// functions lists the functions that nodes compute.
var functions = map[Function]func(window) (float64, bool){
	"":                  last,
	"last_over_time":    last,
	"rate":              rate,
	"increase":          increase,
	"delta":             delta,
	"irate":             irate,
	"avg_over_time":     avg,
	"sum_over_time":     sum,
	"min_over_time":     minimum,
	"max_over_time":     maximum,
	"count_over_time":   count,
	"present_over_time": present,
	"changes":           changes,
	"resets":            resets,
	"deriv":             deriv,
	"predict_linear":    predictLinear,
	Quantile:            quantile,
}

// ParseFunction returns the function of that name, or an error if nodes cannot compute it.
func ParseFunction(name string) (Function, error) {
	if functions[Function(name)] == nil {
		return "", fmt.Errorf("nodes cannot compute the function %q", name)
	}
	return Function(name), nil
}

// Estimates reports whether the function estimates the change of a series. Such values are never
// exact, because measurements do not coincide with the ends of the window.
func (f Function) Estimates() bool {
	return f == "rate" || f == "irate" || f == "increase" || f == "delta"
}

func last(w window) (float64, bool) { return w.points[len(w.points)-1].V, true }

func present(window) (float64, bool) { return 1, true }

func count(w window) (float64, bool) { return float64(len(w.points)), true }

// As in PromQL, minimum and maximum prefer a number to NaN.

func minimum(w window) (float64, bool) {
	low := w.points[0].V
	for _, p := range w.points[1:] {
		if p.V < low || math.IsNaN(low) {
			low = p.V
		}
	}
	return low, true
}

func maximum(w window) (float64, bool) {
	high := w.points[0].V
	for _, p := range w.points[1:] {
		if p.V > high || math.IsNaN(high) {
			high = p.V
		}
	}
	return high, true
}

func changes(w window) (float64, bool) { return w.countPairs(isChange), true }

func isChange(before, after float64) bool {
	return after != before && (!math.IsNaN(after) || !math.IsNaN(before))
}

func resets(w window) (float64, bool) {
	return w.countPairs(func(before, after float64) bool { return after < before }), true
}

// countPairs counts the consecutive values that meet a condition.
func (w *window) countPairs(meets func(before, after float64) bool) (n float64) {
	for i, p := range w.points[1:] {
		if meets(w.points[i].V, p.V) {
			n++
		}
	}
	return n
}

func sum(w window) (float64, bool) {
	t := total{sum: w.points[0].V}
	for _, p := range w.points[1:] {
		t.add(p.V)
	}
	return t.value(), true
}

func avg(w window) (float64, bool) {
	v, _ := sum(w)
	return v / float64(len(w.points)), true
}

func irate(w window) (float64, bool) {
	n := len(w.points)
	if n < 2 {
		return 0, false
	}
	before, last := w.points[n-2], w.points[n-1]
	grown := last.V - before.V
	if last.V < before.V { // The counter was reset.
		grown = last.V
	}
	return grown / (float64(last.T-before.T) / 1000), true
}

func rate(w window) (float64, bool) {
	grown, ok := increase(w)
	return grown / (float64(w.to-w.from) / 1000), ok
}

// increase returns the growth of a counter in the window, corrected for resets.
func increase(w window) (float64, bool) {
	p := w.points
	if len(p) < 2 {
		return 0, false
	}
	grown := p[len(p)-1].V - p[0].V
	for i := 1; i < len(p) && !w.rising; i++ {
		if p[i].V < p[i-1].V {
			grown += p[i-1].V
		}
	}
	return w.extent().extrapolate(grown, true), true
}

func delta(w window) (float64, bool) {
	p := w.points
	if len(p) < 2 {
		return 0, false
	}
	return w.extent().extrapolate(p[len(p)-1].V-p[0].V, false), true
}

// An extent describes the points in the window (from, to].
type extent struct {
	first, last Point
	count       int
	from, to    int64
}

func (w *window) extent() extent {
	return extent{first: w.points[0], last: w.points[len(w.points)-1], count: len(w.points), from: w.from, to: w.to}
}

// extrapolate scales the change between the first and the last point to the whole window, by
// Prometheus' rule. A series extends to an end of the window that is within 1.1 average sampling
// intervals, and otherwise by half an interval. A counter is not extrapolated below 0.
func (e extent) extrapolate(grown float64, counter bool) float64 {
	first, last := e.first, e.last
	measured := float64(last.T-first.T) / 1000
	apart := measured / float64(e.count-1)
	before, after := float64(first.T-e.from)/1000, float64(e.to-last.T)/1000
	const muchFarther = 1.1
	if before >= apart*muchFarther {
		before = apart / 2
	}
	if counter && grown > 0 && first.V >= 0 {
		before = min(before, measured*(first.V/grown))
	}
	if after >= apart*muchFarther {
		after = apart / 2
	}
	return grown * ((measured + before + after) / measured)
}
