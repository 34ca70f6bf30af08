package placement

import (
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

// releaseReport is the age up to which the reports of a stopping agent and its followers allow its release.
const releaseReport = maxPause + time.Second

// release lets each stopping agent exit, unless it has data that too few staying agents have.
func (r *round) release() {
	stopping := pool(r.agents).where(func(a *agent) bool { return a.Stopping && a.reachable })
	if len(stopping) == 0 {
		return
	}
	awaitsHolder := r.awaitsHolder()
	for _, h := range r.histories {
		if !h.onStoppingAgent() {
			continue
		}
		underWay := h.underWay()
		once, twice := h.safe()
		switch {
		case h.long && underWay:
			// Transfers take longer than the start of an agent. Without this wait, a rollout would leave
			// most data on only one agent.
			h.markNeeded(twice)
		case underWay, h.long && awaitsHolder:
			h.markNeeded(once)
		case h.long:
			// A long transfer may fail for a while. Waiting cannot save data that no transfer is to fetch.
			unordered := h.available.subtract(h.overdue())
			h.markNeeded(once.union(unordered))
		}
		if h.own != nil && h.own.Stopping && !h.own.needed {
			r.confirmFollowers(h)
		}
	}
	for _, a := range stopping {
		// An older report may lack copies that another aggregator has ordered since.
		r.to(a).Release = !a.needed && r.since(a.At) <= releaseReport
		r.pending = r.pending || !r.to(a).Release
	}
}

// confirmFollowers requests reports from the holders that follow a stopping agent, and keeps that agent until they
// are recent and show no lag. A holder's stream may have ended since its last report, or may hang.
func (r *round) confirmFollowers(h *history) {
	for _, c := range h.holdings {
		if !c.Following || !c.agent.stays || !c.agent.reachable {
			continue
		}
		r.to(c.agent)
		if r.since(c.agent.At) > releaseReport || c.lags() {
			h.own.needed = true
		}
	}
}

// lags reports whether a copy lacked a slot that the node's agent had when the holder reported. With slots no longer
// than [releaseReport], that is an estimate, which may be wrong by a slot.
func (c *holding) lags() bool {
	own := c.of.own
	reportedLater := max(0, own.At.Sub(c.agent.At))
	newest := own.Newest - int64(math.Ceil(reportedLater.Seconds()))
	return max(c.Reported.Bounds().To, c.EvictedBefore) < newest
}

// awaitsHolder reports whether an agent that could take copies is unreachable, but may respond again soon.
func (r *round) awaitsHolder() bool {
	unreachable := func(a *agent) bool { return a.allowed && a.stays && a.Budget > 0 && !a.reachable }
	return r.copies > 0 && (r.view.Awaiting || slices.ContainsFunc(r.agents, unreachable))
}

// overdue returns the time that the stalled copies on staying agents should fetch.
func (h *history) overdue() (lacks stock) {
	for _, c := range h.all() {
		if c.state == stalled && c.wanted && c.agent.stays && c.agent.Budget > 0 {
			lacks = lacks.union(c.lacks)
		}
	}
	return lacks
}

// onStoppingAgent reports whether the node's agent or one of its holders is stopping.
func (h *history) onStoppingAgent() bool {
	return h.own != nil && h.own.Stopping || h.count(func(c *holding) bool { return c.agent.Stopping }) > 0
}

// underWay reports whether a further agent is fetching the history, or will do so after other transfers.
func (h *history) underWay() bool {
	return h.deferred || slices.ContainsFunc(h.all(), func(c *holding) bool { return c.state == making && c.wanted && !c.agent.Stopping })
}

// markNeeded marks the agents that have more of the history than is safe.
func (h *history) markNeeded(safe stock) {
	if h.own != nil && !safe.contains(h.ownHas) {
		h.own.needed = true
	}
	atRisk := h.available.subtract(safe)
	if h.own != nil && h.own.stays && !h.own.Stale {
		// A stopping holder is polled more often, so it lists blocks that the node's agent has not reported yet.
		unreported := stock{nil, h.own.Has(copies.States), h.own.Has(copies.Series)}.subtract(h.ownHas)
		atRisk = atRisk.subtract(unreported)
	}
	for _, c := range h.holdings {
		c.agent.needed = c.agent.needed || !c.has.intersect(atRisk).empty()
	}
}

// safe returns the time that at least one staying agent has, and that at least two have, by their current reports.
func (h *history) safe() (once, twice stock) {
	if h.own != nil && h.own.stays && !h.own.Stale {
		once = h.ownHas
	}
	for _, c := range h.holdings {
		if c.agent.stays && c.agent.reachable {
			twice = twice.union(once.intersect(c.has))
			once = once.union(c.has)
		}
	}
	return once, twice
}
