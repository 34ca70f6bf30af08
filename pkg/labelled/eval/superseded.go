package eval

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// The previous agent of a remote target cannot know when the next one has stored its first scrape, and so ends its series
// late. Meanwhile, a series that this scrape lacks would count together with the one that has replaced it.

// A beginning is that of the last sequence of a series' samples on one node.
type beginning struct {
	node int64
	// from is in Unix milliseconds.
	from int64
}

// endSuperseded ends each open series where another node has continued the schedule of its target. nodes identifies the
// node of each series, and may be empty. lookback is that of the operation.
func endSuperseded(all []labelled.Series, nodes []int64, lookback time.Duration) {
	origins := make([]uint64, len(nodes))
	newest := map[uint64]beginning{}
	var buffer []byte
	for i, node := range nodes {
		origins[i], buffer = originOf(all[i].Labels, buffer)
		if open := openRun(all[i].Points); len(open) > 0 && open[0].T > newest[origins[i]].from {
			newest[origins[i]] = beginning{node, open[0].T}
		}
	}
	for i, node := range nodes {
		if next := newest[origins[i]]; next.node != node && len(openRun(all[i].Points)) > 0 {
			all[i].Points = endAtTakeover(all[i].Points, next.from, lookback)
		}
	}
}

// openRun returns the points after the last stale marker.
func openRun(points []aggregate.Point) []aggregate.Point {
	first := len(points)
	for first > 0 && !points[first-1].IsStale() {
		first--
	}
	return points[first:]
}

// endAtTakeover ends an open series at t, if that is a later time of its schedule. Intervals have whole seconds, and another
// target with the same origin has other milliseconds.
func endAtTakeover(points []aggregate.Point, t int64, lookback time.Duration) []aggregate.Point {
	isRepeated := func(i int) bool { // The node has done that to keep a sample within the lookback.
		return i > 0 && points[i].T-points[i-1].T == lookback.Milliseconds() && points[i].V == points[i-1].V
	}
	last := len(points) - 1
	for points[last].T >= t && isRepeated(last) {
		last--
	}
	if distance := t - points[last].T; distance <= 0 || distance%1000 != 0 {
		return points
	}
	return append(points[:last+1], aggregate.Stale(t))
}
