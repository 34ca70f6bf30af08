package promql

import (
	"maps"
	"slices"
	"sort"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// pointsByLabels holds the series of one metric on one node.
type pointsByLabels map[labels.Labels][]aggregate.Point

// stitch returns the series of a metric on a node whose source was switched on or off. They have the
// points of the imitation while the source was off, and the collected points otherwise. Times are in
// Unix milliseconds. off is as in [offNodes].
func stitch(collected, imitation pointsByLabels, off period.Set, reach int64, counter bool) pointsByLabels {
	// Each side lasts until the other has its first point, for at most reach, so that a sum has no gap.
	moved := make([]period.Period, len(off))
	for i, p := range off {
		moved[i] = period.Period{From: imitation.firstTime(p.From, reach), To: collected.firstTime(p.To, reach)}
	}
	off = period.Of(moved...)
	on := period.Set{{From: 0, To: never}}.Subtract(off)
	all := maps.Clone(imitation)
	maps.Copy(all, collected)
	for l := range all {
		measured, imitated := within(collected[l], on), imitation[l]
		if counter {
			imitated = meet(imitated, measured, off)
		}
		all[l] = interleave(measured, within(imitated, off))
	}
	return all
}

// firstTime returns the time of the first value from t on, or t+reach if that is earlier. It returns
// the open ends of a period unchanged.
func (all pointsByLabels) firstTime(t, reach int64) int64 {
	if t == 0 || t == never {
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
		if p.To != never {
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

// meet returns a copy of an imitated counter whose values in each period of off continue the
// measured value before it, and lead to the one after it. The two counters have unrelated totals,
// and a rate would take their difference for usage or for a reset.
func meet(imitated, measured []aggregate.Point, off period.Set) []aggregate.Point {
	imitated = slices.DeleteFunc(slices.Clone(imitated), aggregate.Point.IsStale)
	measured = slices.DeleteFunc(slices.Clone(measured), aggregate.Point.IsStale)
	result := slices.Clone(imitated)
	for begin, end := 0, 0; begin < len(imitated); begin = end { // each run between resets
		for end++; end < len(imitated) && imitated[end].V >= imitated[end-1].V; {
			end++
		}
		run := imitated[begin:end]
		for _, p := range off {
			var anchors []aggregate.Point
			next := indexAt(measured, p.From)
			for _, m := range measured[max(0, next-1):min(len(measured), next+1)] {
				if run[0].T-maxDelay <= m.T && m.T <= run[len(run)-1].T+maxDelay {
					anchors = append(anchors, m)
				}
			}
			if len(anchors) == 0 {
				continue
			}
			first, last := anchors[0], anchors[len(anchors)-1]
			base, scale := valueAt(run, first.T), 1.0
			if grown := valueAt(run, last.T) - base; grown > 0 && last.V >= first.V {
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

// valueAt returns the value of a counter at t, by linear interpolation or extrapolation.
func valueAt(points []aggregate.Point, t int64) float64 {
	if len(points) == 1 {
		return points[0].V
	}
	i := min(max(1, indexAt(points, t)), len(points)-1)
	from, to := points[i-1], points[i]
	return from.V + (to.V-from.V)*float64(t-from.T)/float64(to.T-from.T)
}
