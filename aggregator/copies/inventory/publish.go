package inventory

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A published is a view, and a channel that is closed when another replaces it.
type published struct {
	view     *View
	replaced chan struct{}
}

// publish replaces the view if anything has changed. inv.mu must be held.
func (inv *Inventory) publish() {
	old, nodes := inv.current.Load(), inv.register.View()
	if !inv.stale && nodes == old.view.Register {
		return
	}
	v := inv.nextView(old.view, nodes)
	v.Ready, v.Awaiting = inv.ready, inv.awaiting
	inv.stale = false
	inv.current.Store(&published{v, make(chan struct{})})
	close(old.replaced)
}

// nextView returns the view that follows old. It keeps the entries of the agents that have not changed.
func (inv *Inventory) nextView(old *View, nodes *register.View) *View {
	agents := make([]*Agent, 0, len(inv.agents))
	var changed []*Agent
	hasNewAgent := false
	for _, a := range inv.agents {
		if !a.canHold() {
			continue
		}
		if !a.isShown(old.Register, nodes) {
			a.shown = a.public(nodes)
			changed = append(changed, a.shown)
			hasNewAgent = hasNewAgent || old.Agent(a.name) == nil
		}
		agents = append(agents, a.shown)
	}
	hasSameAgents := !hasNewAgent && len(agents) == len(old.agents)
	if hasSameAgents && len(changed) <= len(agents)/2 {
		return old.replacing(nodes, changed)
	}
	return NewView(nodes, agents...)
}

// isShown reports whether the agent's entry is still right after the register has gone from old to nodes.
func (a *agent) isShown(old, nodes *register.View) bool {
	switch {
	case a.shown == nil, a.shown.UnreportedSince != 0: // That time may follow the clock.
		return false
	case old == nodes:
		return true
	}
	hasNewNode := func(c *Copy) bool { return old.Node(c.Node) != nodes.Node(c.Node) }
	return old.Retention() == nodes.Retention() && !slices.ContainsFunc(a.shown.Copies, hasNewNode)
}

// public returns the agent as a view shows it.
func (a *agent) public(nodes *register.View) *Agent {
	p := &Agent{Name: a.name, Alive: a.alive, Stale: true, Stopping: a.alive && a.member.Stopping}
	p.ServesScraped = a.member.Capabilities.Has(roster.CanServeScraped)
	if a.err != nil {
		p.Err = a.err.Error()
	}
	r := a.report
	same := r != nil && sameProcess(r.from, a.member)
	if !same {
		now := time.Now()
		p.UnreportedSince = min(startOf(a.member, now), now.Unix())
	}
	if r == nil {
		return p
	}
	p.At, p.Stale, p.Stopping = r.at, a.err != nil || !same, p.Stopping || a.alive && same && r.stopping
	p.Ring, p.RingBytes, p.Budget, p.Used, p.Rejected = r.ring, r.ringBytes, r.budget, r.used, r.rejected
	p.Newest, p.RingFull = r.ring.Bounds().To, r.ringFull
	p.Cluster, p.Space = r.cluster, r.space
	p.Retention = min(r.retention, nodes.Retention())
	p.Kinds, p.Started = r.kinds, min(startOf(r.from, r.at), r.at.Unix())
	switch {
	case !a.alive:
	case len(r.ring) == 0:
		p.Ring = period.Set{{From: min(startOf(r.from, r.at), r.at.Unix()), To: register.Forever}}
	default:
		p.Ring = extended(r.ring)
	}
	p.Copies = make([]*Copy, len(r.copies))
	for i, c := range r.copies {
		p.Copies[i] = clipped(c, nodes.Node(c.Node), a.alive && same)
	}
	return p
}

// clipped returns a copy with the periods that count for n, which may be nil. If its holder is not
// running, it does not follow.
func clipped(c *Copy, n *register.Node, running bool) *Copy {
	if n != nil && !c.Following && n.Periods.Contains(c.Reported) {
		return c // the usual case of a departed node
	}
	own := *c
	own.Following = c.Following && running
	switch {
	case n == nil:
		own.Periods, own.Kinds = nil, Kinds{Known: c.Kinds.Known}
	case own.Following && n.Open:
		own.Periods = extended(c.Reported).Intersect(n.Periods)
	default:
		own.Periods = c.Reported.Intersect(n.Periods)
	}
	return &own
}

// extended returns s with an open last period.
func extended(s period.Set) period.Set {
	s = slices.Clone(s)
	if len(s) > 0 {
		s[len(s)-1].To = register.Forever
	}
	return s
}
