package history

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const (
	// PastFor is how long the groups of ended targets are remembered, in seconds. It covers a view of a day with its windows.
	PastFor = 26 * 3600
	// maxPastBytes limits their memory. Beyond it, the record begins anew, and queries of earlier time need a survey.
	maxPastBytes = 32 << 20
	// groupBytes is the memory of a group without its labels, and placeBytes the memory of each of its nodes and ends.
	groupBytes, placeBytes = 1024, 64
	// expirePastEvery is how often the oldest are dropped, in seconds.
	expirePastEvery = 20 * expireEvery
)

// Past returns the groups of the targets that are no longer recent. Its known time applies to both records together.
// A target moves from g to the past, so a reader must read g first.
func (g *Groups) Past() *Groups { return g.past }

// keep adds the parts of groups that are no longer recent.
func (g *Groups) keep(ended []placedGroup) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, old := range ended {
		g.listed = nil
		placed := g.groups[old.key]
		if placed == nil {
			placed = &placedGroup{Group: old.Group}
			g.groups[old.key] = placed
		}
		placed.include(old.Labels)
		placed.Varying = slices.Compact(slices.Sorted(slices.Values(slices.Concat(placed.Varying, old.Varying))))
		placed.Refused = placed.Refused || old.Refused
		for node, p := range old.nodes {
			placed.nodes = withPeriod(placed.nodes, node, p)
		}
		for node, p := range old.ends {
			placed.ends = withPeriod(placed.ends, node, p)
		}
		placed.Nodes = len(placed.nodes)
	}
}

// commitPast is like [Groups.commit] for the past.
func (g *Groups) commitPast(now int64, current bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if now%expirePastEvery == 0 {
		g.removeBefore(now - PastFor - recentFor)
	}
	if now%expireEvery == 0 && g.bytes() > maxPastBytes {
		g.removeBefore(forever)
		current = false
	}
	if current {
		g.known = period.Period{From: max(cmp.Or(g.known.From, now), now-PastFor), To: forever}
	} else {
		g.known = period.Period{}
	}
}

func (g *Groups) bytes() (n int) {
	for _, placed := range g.groups {
		n += groupBytes + 2*int(placed.Labels.ByteSize()) + placeBytes*(len(placed.nodes)+len(placed.ends))
	}
	return n
}
