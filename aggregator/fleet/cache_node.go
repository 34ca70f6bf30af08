package fleet

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// assume returns the state of a node after a query that its agents have served. The result is valid if the node is intact:
// those agents have delivered the view, and have all of the period.
func (c *Cache) assume(known topology, view *snapshot.View, t NodePeriod) (_ nodeQuery, intact bool) {
	n := known.nodeQuery(t)
	n.choose()
	n.asked = true
	if len(n.pieces) == 0 || len(n.replicas.Skewed(n.period)) > 0 {
		return n, false
	}
	chosen := n.agents()
	for _, name := range chosen {
		agent := known.inventory.Agent(name)
		if _, delivered := c.source(view, name); !delivered || agent == nil || !agent.Alive {
			return n, false
		}
	}
	if !slices.Contains(chosen, t.Node) { // The copy of a node that has departed must have stopped following it.
		end := n.replicas.End()
		hasEnded := end != 0 && n.replicas.Served(n.pieces).Bounds().To <= end
		return n, hasEnded && n.lacksNothing()
	}
	on, _ := view.On(t.Node)
	stored, _ := on.Stored()
	return n, n.check(t.Node, stored) == nil && n.lacksNothing()
}

// originOf identifies the processes of a node's chosen agents.
func (p topology) originOf(n *nodeQuery) changelog.Origin {
	var origin []byte
	for _, name := range slices.Compact(slices.Sorted(slices.Values(n.agents()))) {
		if agent := p.inventory.Agent(name); agent != nil {
			origin = fmt.Appendln(origin, name, agent.Started, agent.UnreportedSince)
		}
	}
	return changelog.Origin(origin)
}

// lacksNothing reports whether the chosen agents have all the needed time.
func (r *nodeQuery) lacksNothing() bool {
	rest := r.replicas.Rest(r.period, r.replicas.Served(r.pieces))
	return len(rest.Missing)+len(rest.Lost) == 0
}

// available returns the time of which the chosen agents of an intact node have all samples.
func (r *nodeQuery) available(view *snapshot.View) period.Set {
	served := r.replicas.Served(r.pieces)
	if r.fromCopy() {
		return served
	}
	on, _ := view.On(r.node)
	stored, _ := on.Stored() // Until the register has a node, its agent claims all time.
	return served.Within(period.Period{From: stored.Bounds().From, To: register.Forever})
}

// hasSamples reports whether the cache has exactly the samples that the agents of an intact node have, up to the
// view's slot. c.mu must be held.
func (c *Cache) hasSamples(n *nodeQuery, view *snapshot.View) bool {
	p := period.Period{From: max(n.period.From, c.usage.Window().From), To: view.Slot() + 1}
	available := n.available(view).Within(p)
	return c.covered(n.node).Contains(available) && available.Contains(c.usage.Sampled(n.node, p))
}

// sampleGaps returns the gaps that the agents of an intact node would report. c.mu must be held.
func (c *Cache) sampleGaps(n *nodeQuery) query.SampleGaps {
	var gaps []query.Gap
	timeline := c.usage.Timeline(n.node)
	for i := 1; i < len(timeline); i++ {
		from, next := timeline[i-1].To, timeline[i].From
		if query.IsGap(from-c.interval(), next, c.fleet.Resolution) {
			gaps = append(gaps, query.Gap{From: from, To: next - c.interval()})
		}
	}
	gaps = n.replicas.Gaps(n.period, c.fleet.Resolution, gaps) // The register has those that begin before the cache.
	slices.SortFunc(gaps, func(a, b query.Gap) int { return cmp.Compare(a.From, b.From) })
	return query.SampleGaps{Gaps: gaps}
}

// endOfBlock returns the end of a valid chunk's block, in Unix seconds.
func endOfBlock(b []byte) int64 {
	header, _, _ := chunk.Peek(b)
	return header.Block + model.BlockSeconds
}
