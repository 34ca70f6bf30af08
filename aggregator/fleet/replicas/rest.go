package replicas

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// expirySkew is how much earlier than this process an agent may expire samples, in seconds. Their
// clocks may differ by a few slots.
const expirySkew = 60

// A Rest is the needed time of a node that was not served.
type Rest struct {
	// Missing is the time that an agent may still have. Agent is such an agent: the node's own if
	// possible. It is empty if the time may only be on an agent that has not reported its copies.
	Missing period.Set
	Agent   string
	// Undecided is set if some of Missing is lost, unless an agent that has not reported has a copy.
	Undecided bool
	// Lost is the time that no agent has.
	Lost []coverage.Absence
}

// Rest explains the needed time in p that is not in served.
func (n *Node) Rest(p period.Period, served period.Set) (r Rest) {
	left := n.Needed(p).Subtract(served)
	if len(left) == 0 {
		return r
	}
	blame := func(agent string) {
		if part := left.Intersect(n.claim(agent)); len(part) > 0 {
			if r.Agent == "" {
				r.Agent = agent
			}
			r.Missing, left = r.Missing.Union(part), left.Subtract(part)
		}
	}
	if n.hasAgent() {
		blame(n.name)
	}
	for _, c := range n.copies() {
		if c.Holder != n.name {
			blame(c.Holder)
		}
	}
	if len(left) == 0 {
		return r
	}
	now := time.Now().Unix()
	left = slices.DeleteFunc(left.Within(period.Period{From: p.From, To: now}), func(q period.Period) bool {
		return q.To <= now-n.entry.Retention+expirySkew
	})
	if n.view.Unreported() > 0 || n.view.Awaiting {
		r.Missing = r.Missing.Union(left)
		r.Undecided = len(left) > 0
		return r
	}
	why := coverage.NoCopy
	if n.entry.Copied {
		why = coverage.HoldersGone
	}
	add := func(part period.Period, why string) {
		for _, q := range left.Within(part) {
			r.Lost = append(r.Lost, coverage.Absence{Node: n.name, From: q.From, To: q.To, Why: why})
		}
	}
	for _, loss := range n.entry.PowerLosses {
		add(loss, coverage.PowerLoss)
	}
	left = left.Subtract(n.entry.PowerLosses)
	expired := n.entry.ExpiredBefore
	evicted := max(expired, n.entry.EvictedBefore)
	add(period.Period{From: always.From, To: expired}, coverage.Expired)
	add(period.Period{From: expired, To: evicted}, coverage.NoRoom)
	add(period.Period{From: evicted, To: always.To}, why)
	return r
}

// Unsynced returns the time for which power losses may have taken data of any kind.
func (n *Node) Unsynced(resolution time.Duration) period.Set {
	if n.entry == nil {
		return nil
	}
	return copies.Unsynced(n.entry.PowerLosses, resolution)
}

// Expired returns the part of p that the node lacks because another node has a longer retention.
// That time is not needed, so [Node.Rest] omits it.
func (n *Node) Expired(p period.Period) period.Set {
	r := n.registered()
	if r == nil {
		return nil
	}
	return n.view.Register.Expired(r, p)
}

// Contents reports whether the node may have samples of a matching namespace in p, apart from what
// the pod index covers. indexed is the time that the index covers. found is set if a copy lists such a
// namespace. unknown is set if there is time that no list of namespaces describes.
func (n *Node) Contents(p period.Period, indexed period.Set, matches func(namespace string) bool) (found, unknown bool) {
	left := n.Needed(p).Subtract(indexed)
	if len(left) == 0 {
		return false, false
	}
	needed := left
	for _, c := range n.copies() {
		if len(c.Periods.Intersect(needed)) > 0 && slices.ContainsFunc(c.Namespaces, matches) {
			return true, false
		}
		left = left.Subtract(c.Reported)
	}
	return false, len(left) > 0
}

// End returns the end of the last slot of a node that is gone for good, and otherwise 0. Its series end there, even if
// its agent ran for some seconds longer.
func (n *Node) End() int64 {
	if n.entry == nil || n.entry.Open || n.hasAgent() {
		return 0
	}
	return n.entry.Periods.Bounds().To
}

// CopiedUntil returns the latest time up to which a usable copy was reported, or 0.
func (n *Node) CopiedUntil() (end int64) {
	for _, c := range n.usable() {
		end = max(end, reported(c).Bounds().To)
	}
	return end
}

// reported returns the time that a holder has reported and that the register confirms.
func reported(c *inventory.Copy) period.Set { return c.Periods.Intersect(c.Reported) }

// Gaps returns gaps and the other gaps in p between two periods of the node. An agent reports a gap
// only if it has the samples on both sides. The time between two Nodes of one name is no gap.
func (n *Node) Gaps(p period.Period, resolution time.Duration, gaps []query.Gap) []query.Gap {
	if n.opaque() || len(n.entry.Periods) < 2 {
		return n.whileListed(gaps, resolution)
	}
	slot, sampled := int64(resolution/time.Second), n.entry.Within(always)
	for i := 1; i < len(sampled); i++ {
		g := query.Gap{From: sampled[i-1].To, To: sampled[i].From - slot}
		if query.IsGap(g.From-slot, sampled[i].From, resolution) && g.From < p.To && g.To >= p.From && len(query.Overlapping(gaps, g.From, g.To)) == 0 {
			gaps = append(slices.Clip(gaps), g)
		}
	}
	return n.whileListed(gaps, resolution)
}
