package approximation

import (
	"maps"
	"slices"
	"sort"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// PointsByLabels holds the series of one metric on one node.
type PointsByLabels map[labels.Labels][]aggregate.Point

// ReadsDifferences reports whether the result of a function does not change if a constant is added to a counter.
func ReadsDifferences(function string) bool {
	return slices.Contains([]string{"rate", "irate", "increase", "delta", "idelta", "deriv"}, function)
}

// A Stitcher joins collected series and their approximations. Times are in milliseconds.
type Stitcher struct {
	// Reach is how long one side may last beyond a switch, until the other has its first point.
	Reach   int64
	Counter bool
	// Window is the range of a function that reads only differences, or 0 if the values matter.
	Window int64
}

// Stitch returns the series of a metric on a node whose source was switched on or off. They have the
// points of the approximation while the source was off, and the collected points otherwise.
// off is as in [OffNodes].
func (s Stitcher) Stitch(collected, approximation PointsByLabels, off period.Set) PointsByLabels {
	moved := make([]period.Period, len(off))
	for i, p := range off {
		moved[i] = period.Period{From: approximation.firstTime(p.From, s.Reach), To: collected.firstTime(p.To, s.Reach)}
	}
	off = period.Of(moved...)
	on := period.Set{{From: 0, To: endless}}.Subtract(off)
	all := maps.Clone(approximation)
	maps.Copy(all, collected)
	for l := range all {
		measured := within(collected[l], on)
		approximated := approximation[l]
		if s.Counter {
			approximated = s.meet(approximated, measured, off)
		}
		all[l] = interleave(measured, within(approximated, off))
	}
	return all
}

// firstTime returns the time of the first value from t on, or t+reach if that is earlier. It returns
// the open ends of a period unchanged.
func (all PointsByLabels) firstTime(t, reach int64) int64 {
	if t == 0 || t == endless {
		return t
	}
	first := t + reach
	for _, points := range all {
		if i := indexAt(points, t); i < len(points) && !points[i].IsStale() {
			first = min(first, points[i].T)
		}
	}
	return first
}

// indexAt returns the index of the first point at or after t.
func indexAt(points []aggregate.Point, t int64) int {
	return sort.Search(len(points), func(i int) bool { return points[i].T >= t })
}

// within returns a copy of the points in some periods, with a stale marker at the end of each.
func within(points []aggregate.Point, periods period.Set) (kept []aggregate.Point) {
	for _, p := range periods {
		kept = append(kept, points[indexAt(points, p.From):indexAt(points, p.To)]...)
		if p.To != endless {
			kept = aggregate.EndAt(kept, p.To)
		}
	}
	return kept
}

// interleave merges two series. A value replaces a stale marker of the same time.
func interleave(a, b []aggregate.Point) []aggregate.Point {
	all := slices.Concat(a, b)
	sort.SliceStable(all, func(i, j int) bool {
		return all[i].T < all[j].T || all[i].T == all[j].T && !all[i].IsStale() && all[j].IsStale()
	})
	return slices.CompactFunc(all, func(a, b aggregate.Point) bool { return a.T == b.T })
}

// meet returns a copy of an approximated counter whose values in each period of off continue the
// measured value before it, and lead to the one after it. The two counters have unrelated totals,
// and a rate would take their difference for usage or for a reset.
//
// Between two measured values, the approximation is scaled to the true growth. If no window spans both, it
// keeps its own growth, and meet shifts the later measured values instead. The approximated mode user has
// all CPU usage, and scaling would lose that of the other modes.
func (s Stitcher) meet(approximated, measured []aggregate.Point, off period.Set) []aggregate.Point {
	approximated = slices.DeleteFunc(slices.Clone(approximated), aggregate.Point.IsStale)
	result := slices.Clone(approximated)
	for begin, end := 0, 0; begin < len(approximated); begin = end { // each run between resets
		for end++; end < len(approximated) && approximated[end].V >= approximated[end-1].V; {
			end++
		}
		run := approximated[begin:end]
		for _, p := range off {
			anchors := slices.DeleteFunc(around(measured, p), func(m aggregate.Point) bool {
				return m.T < run[0].T-catalog.MaxDelay || m.T > run[len(run)-1].T+catalog.MaxDelay
			})
			if len(anchors) == 0 {
				continue
			}
			first := anchors[0]
			last := anchors[len(anchors)-1]
			base := valueAt(run, first.T)
			scale := 1.0
			switch grown := valueAt(run, last.T) - base; {
			case last.V < first.V: // a reset
			case s.Window > 0 && last.T-first.T > s.Window:
				later := measured[indexAt(measured, last.T):]
				shift(later, first.V+grown-last.V)
				last = later[0]
			case grown > 0:
				scale = (last.V - first.V) / grown
			}
			for i := indexAt(run, p.From); i < indexAt(run, p.To); i++ {
				v := first.V + (run[i].V-base)*scale
				if last.T > run[i].T && last.V >= first.V {
					v = min(v, last.V) // A rounding error must not look like a reset.
				}
				result[begin+i].V = v
			}
		}
	}
	return result
}

// around returns the last value before a period and the first after it, if they exist.
func around(points []aggregate.Point, p period.Period) (found []aggregate.Point) {
	for _, before := range slices.Backward(points[:indexAt(points, p.From)]) {
		if !before.IsStale() {
			found = append(found, before)
			break
		}
	}
	for _, after := range points[indexAt(points, p.To):] {
		if !after.IsStale() {
			return append(found, after)
		}
	}
	return found
}

// shift adds a constant to the values of a counter until its first reset.
func shift(points []aggregate.Point, by float64) {
	previous := points[0].V
	for i, p := range points {
		if p.V < previous {
			return
		}
		if !p.IsStale() {
			previous = p.V
			points[i].V += by
		}
	}
}

// valueAt returns the value of a counter at t, by linear interpolation or extrapolation.
func valueAt(points []aggregate.Point, t int64) float64 {
	if len(points) == 1 {
		return points[0].V
	}
	i := min(max(1, indexAt(points, t)), len(points)-1)
	from, to := points[i-1], points[i]
	return from.V + (to.V-from.V)*float64(t-from.T)/float64(to.T-from.T)
}
