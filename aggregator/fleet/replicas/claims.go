package replicas

import (
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// always is all time. Queries may begin before 1970.
var always = period.Period{From: -register.Forever, To: register.Forever}

// opaque reports whether nothing is known about the periods of the node's ring.
func (n *Node) opaque() bool { return n.entry == nil || n.entry.Unreported }

// hasAgent reports whether the node has an agent, or should have one.
func (n *Node) hasAgent() bool {
	if n.expected || n.entry == nil {
		return n.expected
	}
	isPresumedRunning := n.entry.Unreported && n.entry.Open
	return isPresumedRunning || n.alive(n.name)
}

// claim returns the time for which an agent has every sample that the node took.
func (n *Node) claim(agent string) period.Set {
	if agent == n.name {
		return n.ownClaim()
	}
	for _, c := range n.copies() {
		if c.Holder == agent {
			return n.copyClaim(c)
		}
	}
	return nil
}

// ownClaim returns the claim of the node's own agent: its ring, its restored copy, and the future.
func (n *Node) ownClaim() period.Set {
	if n.opaque() {
		return period.Set{always}
	}
	last, report := n.entry.Periods[len(n.entry.Periods)-1], n.view.Agent(n.name)
	if n.own.responded {
		// The register's last period is partly an assumption: the kubelet may have failed since the last
		// report. An agent that has a sample of that period has all later ones.
		if report != nil && len(report.Ring) > 0 {
			last.From = max(last.From, report.Ring[len(report.Ring)-1].From)
		}
		since := min(last.To, time.Now().Unix())
		if within := n.own.stored.Within(last); len(within) > 0 {
			since = within[0].From
		}
		return extend(n.own.stored, since)
	}
	hasNoReport := report == nil || report.At.IsZero()
	if hasNoReport || (report.Alive && report.Stale) {
		return period.Set{always} // its response will list what it has
	}
	claim := extend(report.Ring, last.To)
	if len(report.Ring) > 0 { // An agent that is down may have sampled after its last report.
		claim = extend(claim, report.Ring.Bounds().To)
	}
	for _, c := range n.copies() {
		if c.Holder == n.name {
			claim = claim.Union(c.Periods)
		}
	}
	return claim
}

// copyClaim returns the claim of a copy on another agent.
//
// A copy that follows the node has grown since its last report. If the node's agent is gone or has
// lost its disk, the copy's end is also the end of what was sampled.
func (n *Node) copyClaim(c *inventory.Copy) period.Set {
	seen := n.holders[c.Holder]
	stored := reported(c)
	if seen.responded {
		stored = seen.stored
	}
	if !c.Following || len(stored) == 0 || len(c.Periods) == 0 {
		return stored
	}
	followed := c.Periods[len(c.Periods)-1]
	within := stored.Within(followed)
	switch {
	case len(within) == 0:
		return stored
	case n.own.failed && seen.responded: // The node may have sampled since.
		followed.To = within.Bounds().To
	}
	// The response is exact for the time before the report. A hole there is a lost block.
	followed.From = max(within[0].From, c.Reported.Bounds().To)
	assumed := period.Of(followed)
	if n.hasAgent() && !n.own.failed {
		assumed = assumed.Subtract(n.ownClaim())
	}
	return stored.Union(assumed)
}

// extend returns s and all time from since on.
func extend(s period.Set, since int64) period.Set {
	last := len(s) - 1
	isExtended := last >= 0 && s[last].From <= since && s[last].To >= register.Forever
	if isExtended || since >= register.Forever {
		return s
	}
	if len(s) == 1 && s[0].From <= since && since <= s[0].To { // the usual case
		return period.Set{{From: s[0].From, To: register.Forever}}
	}
	return s.Union(period.Set{{From: since, To: register.Forever}})
}
