package eval

import (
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
// node of each series, and may be empty.
func endSuperseded(all []labelled.Series, nodes []int64) {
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
		next := newest[origins[i]]
		if next.node != node && continuesSchedule(openRun(all[i].Points), next.from) {
			all[i].Points = append(all[i].Points, aggregate.Stale(next.from))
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

// continuesSchedule reports whether t is a later time of the schedule of some samples. Intervals have whole seconds, and another
// target with the same origin has other milliseconds.
func continuesSchedule(samples []aggregate.Point, t int64) bool {
	if len(samples) == 0 {
		return false
	}
	distance := t - samples[len(samples)-1].T
	return distance > 0 && distance%1000 == 0
}
