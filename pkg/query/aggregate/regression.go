package aggregate

import "math"

func deriv(w window) (float64, bool) {
	slope, _ := w.fit(w.points[0].T)
	return slope, len(w.points) > 1
}

func predictLinear(w window) (float64, bool) {
	slope, atEnd := w.fit(w.to)
	return atEnd + slope*w.argument, len(w.points) > 1
}

// fit returns the least-squares line through the points: its slope per second, and its value at the
// time origin. As in Prometheus, the line through equal points is exactly flat.
func (w *window) fit(origin int64) (slope, intercept float64) {
	var x, y, xx, xy total
	first, flat := w.points[0].V, true
	for _, p := range w.points {
		seconds := float64(p.T-origin) / 1000
		x.add(seconds)
		y.add(p.V)
		xx.add(seconds * seconds)
		xy.add(seconds * p.V)
		flat = flat && p.V == first
	}
	if flat && !math.IsInf(first, 0) {
		return 0, first
	}
	n, sumX, sumY := float64(len(w.points)), x.value(), y.value()
	slope = (xy.value() - sumX*sumY/n) / (xx.value() - sumX*sumX/n)
	return slope, sumY/n - slope*sumX/n
}

// A total is a sum with Neumaier's compensation, which Prometheus also uses.
type total struct{ sum, lost float64 }

func (t *total) add(v float64) {
	sum := t.sum + v
	if math.Abs(t.sum) >= math.Abs(v) {
		t.lost += (t.sum - sum) + v
	} else {
		t.lost += (v - sum) + t.sum
	}
	t.sum = sum
}

func (t *total) value() float64 {
	if math.IsInf(t.sum, 0) { // The compensation is NaN.
		return t.sum
	}
	return t.sum + t.lost
}
