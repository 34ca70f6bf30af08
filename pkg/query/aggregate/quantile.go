package aggregate

import (
	"math"
	"math/rand/v2"
	"slices"
)

// Quantile is the function quantile_over_time. Agents up to ddd9cfb reject it.
const Quantile Function = "quantile_over_time"

// quantile interpolates between the two values around the quantile's rank. As in Prometheus, NaN ranks lowest.
func quantile(w window) (float64, bool) {
	*w.buffer = slices.Grow(*w.buffer, len(w.points))
	values := *w.buffer
	for _, p := range w.points {
		if !math.IsNaN(p.V) {
			values = append(values, p.V)
		}
	}
	rank, weight := math.Modf(w.argument * float64(len(w.points)-1))
	nans := len(w.points) - len(values)
	index := int(rank) - nans
	if index < 0 {
		return math.NaN(), true
	}
	quickselect(values, index)
	lower := values[index]
	upper := lower
	if above := values[index+1:]; len(above) > 0 {
		upper = slices.Min(above)
	}
	return lower*(1-weight) + upper*weight, true
}

// quickselect reorders values, so that none before an index is larger than the value there, and none after it
// is smaller. No value may be NaN.
func quickselect(values []float64, index int) {
	first, last := 0, len(values)-1
	for first < last {
		// With a pivot at a fixed position, a series that rises and falls could take quadratic time.
		pivot := values[first+rand.IntN(last-first+1)]
		left, right := first, last
		for left <= right {
			for values[left] < pivot {
				left++
			}
			for values[right] > pivot {
				right--
			}
			if left <= right {
				values[left], values[right] = values[right], values[left]
				left++
				right--
			}
		}
		if right < index {
			first = left
		}
		if index < left {
			last = right
		}
	}
}
