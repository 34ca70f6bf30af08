package eval

import (
	"cmp"
	"errors"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A scraped series moves with its pod if its labels stay the same, as when a monitor sets instance to the name of
// a StatefulSet's pod. Several nodes then have parts of it.

// ErrMoved means that two nodes have computed a value of one series for the same step. The caller must compute
// it from the points.
var ErrMoved = errors.New("a series has moved between nodes")

// overlap reports whether two parts have a value at the same step.
func overlap(a, b []float64) bool {
	for step := range a {
		if !IsAbsent(a[step]) && !IsAbsent(b[step]) {
			return true
		}
	}
	return false
}

// joinMoved joins the parts of each series in a list that is sorted by labels. It reuses the slice.
func joinMoved(all []labelled.Series) []labelled.Series {
	joined := all[:0]
	for len(all) > 0 {
		n := 1
		for n < len(all) && labels.Equal(all[n].Labels, all[0].Labels) {
			n++
		}
		whole := all[0]
		if n > 1 {
			whole.Points = joinPoints(all[:n])
		}
		joined = append(joined, whole)
		all = all[n:]
	}
	return joined
}

// joinPoints returns the points of all parts in order. It omits a stale marker while another part goes on.
func joinPoints(parts []labelled.Series) []aggregate.Point {
	type partPoint struct {
		aggregate.Point
		part int
	}
	var all []partPoint
	for i := range parts {
		for _, p := range parts[i].Points {
			all = append(all, partPoint{p, i})
		}
	}
	slices.SortStableFunc(all, func(a, b partPoint) int { return cmp.Compare(a.T, b.T) })
	var points []aggregate.Point
	current := 0 // the part with the latest value
	for _, p := range all {
		last := len(points) - 1
		switch {
		case last < 0 || p.T > points[last].T && (!p.IsStale() || p.part == current):
			points = append(points, p.Point)
		case points[last].IsStale() && !p.IsStale():
			points[last] = p.Point
		default:
			continue
		}
		current = p.part
	}
	return points
}
