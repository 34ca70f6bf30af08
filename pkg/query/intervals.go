package query

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

// LongestInterval returns the longest sampling interval among the chunks and timelines of the result, or 0
// if it has none. The result must not be downsampled.
func (r *Reader) LongestInterval() time.Duration {
	longest := r.result.longestInterval
	for _, t := range r.result.timelines {
		longest = max(longest, t.longestInterval)
	}
	return longest
}

// UnsampledBefore returns the sorted names of the responding nodes for which the result has no sample of
// their own before a time, in Unix seconds. A request for pods shows that only if it has Ends set.
func (r *Reader) UnsampledBefore(t int64) (nodes []string) {
	if r.request.Pods {
		for node, timeline := range r.result.timelines {
			if r.request.Ends && (timeline.firstSample == 0 || timeline.firstSample >= t) {
				nodes = append(nodes, node)
			}
		}
		slices.Sort(nodes)
		return nodes
	}
	var rows chunk.Decoder
	rows.Only(0, nil)
	seen := map[string]bool{}
	for p, err := range r.result.Parts {
		if err != nil || seen[p.Node] {
			continue
		}
		seen[p.Node] = true
		rows.Reset(p.Chunk)
		if !rows.Next() || rows.Row().Slot >= t {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}
