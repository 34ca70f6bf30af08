package top

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// floorBytes is the memory of an entry of [candidate.floors].
const floorBytes = 64

// A candidate is the sum of a group's synopses. Its nodes are those with samples, in no order.
type candidate struct {
	summary
	// floors adds up the lowest values of the parts whose samples have no gap, by metric and sampled period.
	floors [2]map[period.Period]float64
}

// add adds a node's synopsis. The floors are kept only if needsLows is set.
func (c *candidate) add(node string, synopsis *summary, needsLows bool) {
	c.merge(synopsis, false)
	if synopsis.until() > 0 {
		c.nodes = append(c.nodes, node)
	}
	for m := range synopsis.tracks {
		t := &synopsis.tracks[m]
		if !needsLows || len(t.sampled) != 1 {
			continue
		}
		if c.floors[m] == nil {
			c.floors[m] = map[period.Period]float64{}
		}
		c.floors[m][t.sampled[0]] += t.low
	}
}

func (c *candidate) size() int64 {
	return c.summary.size() + floorBytes*int64(len(c.floors[cpu])+len(c.floors[memory]))
}

// highestScore returns an upper bound of the group's score in an order. It is the score itself unless that depends on extremes.
func (c *candidate) highestScore(order *Request) float64 {
	metric := order.Sort.metric()
	t := &c.tracks[metric]
	if !order.ordersByExtremes() || len(t.curve.values) == 0 {
		return order.score(&c.summary)
	}
	high := slices.Max(t.curve.values)
	if order.By == Change && !c.wasAbsent() {
		high -= c.floors[metric][t.sampled.Bounds()] // These parts count in every slot of the group.
	}
	return convert(metric, high)
}
