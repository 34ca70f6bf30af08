package inventory

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

const (
	// passEvery is how often the expected nodes are read if they announce no change.
	passEvery = 5 * time.Second
	// pausePerNode is the pause between two passes, for each node in the register. Building a view
	// takes time in proportion, so this bounds its share of the CPU.
	pausePerNode = 100 * time.Microsecond
	// joinWithin is how long a new aggregator waits for the agent of an expected node to appear in its
	// roster, before it closes the node's period.
	joinWithin = 30 * time.Second
	// reportWithin is how long it waits for the remaining first reports once half of the agents have reported.
	// An agent without a report then counts as holding no copies. Agents of 52dc209 take up to 105 s to join.
	reportWithin = 2 * time.Minute
	// linger is how long the samples of an agent still count after its node is no longer expected. A
	// Node is deleted shortly before its machine stops.
	linger = time.Minute
)

// An agent is the state of one node's agent. Inventory.mu guards all fields but name and turn.
type agent struct {
	name string
	// turn is held during a request, so that reports arrive in the order in which they were made.
	turn chan struct{}

	member roster.Member // its last announcement
	alive  bool
	// expected is set while its node is expected. Afterwards, its samples count until lingersUntil.
	expected     bool
	lingersUntil time.Time

	due      time.Time // of the next poll
	urgent   bool      // the next poll precedes the routine ones
	polling  bool      // a poll is queued or running
	failures int       // consecutive
	err      error     // of the last poll
	tried    bool
	report   *report // nil if it has never reported
	// shown is its entry in the current view. It is nil if the agent has changed since.
	shown *Agent
}

func (a *agent) canHold() bool { return a.member.Capabilities.Has(roster.CanHold) }

// counts reports whether the agent's samples belong in the register.
func (a *agent) counts(now time.Time) bool {
	return a.alive && (a.expected || now.Before(a.lingersUntil))
}

// pollNow schedules a poll, also if one is under way.
func (a *agent) pollNow() { a.due, a.urgent = time.Time{}, true }

// An absence is the time since which a node's agent is missed, and whether the node was expected.
type absence struct {
	since    time.Time
	expected bool
}

// watch runs a pass whenever something may have changed, until ctx ends.
func (inv *Inventory) watch(ctx context.Context) {
	timer := time.NewTimer(readyWithin / 2)
	defer timer.Stop()
	// Which part of a copy is accepted depends on the register, so it is read first.
	select {
	case <-inv.register.Loaded():
	case <-timer.C:
	case <-ctx.Done():
	}
	var nodesChanged <-chan struct{}
	for ctx.Err() == nil {
		previous := nodesChanged
		if inv.cfg.NodesChanged != nil {
			nodesChanged = inv.cfg.NodesChanged()
		}
		members, changed := inv.cfg.Members()
		delay := inv.pass(members, inv.cfg.Expected.Nodes(), nodesChanged == nil || nodesChanged != previous)
		if nodesChanged == nil {
			delay = min(delay, passEvery)
		}
		if changed == nil {
			delay = min(delay, time.Second)
		}
		// A small fleet needs no pause.
		if pause := pausePerNode * time.Duration(len(inv.View().Register.Nodes())); pause >= 20*time.Millisecond {
			timer.Reset(pause)
			select {
			case <-timer.C:
			case <-ctx.Done():
			}
			delay -= pause
		}
		timer.Reset(delay)
		select {
		case <-changed:
		case <-nodesChanged:
		case <-inv.wake:
		case <-timer.C:
		case <-ctx.Done():
		}
	}
}

// pass applies the roster and the expected nodes, starts the polls that are due, and publishes a
// view. It returns the delay until the next pass.
func (inv *Inventory) pass(members []roster.Member, expected []string, nodesChanged bool) time.Duration {
	settled := inv.cfg.Settled == nil || inv.cfg.Settled() == nil
	inv.mu.Lock()
	defer inv.mu.Unlock()
	now := time.Now()
	inv.nextPass = nextRound(now)
	if settled && inv.settled.IsZero() {
		inv.settled = now
	}
	isExpected := func(node string) bool { _, ok := slices.BinarySearch(expected, node); return ok }
	inv.applyRoster(members, isExpected, now)
	if !inv.settled.IsZero() {
		inv.closePeriods(isExpected, now)
		inv.recordDeletions(expected, now)
	}
	if awaiting := inv.awaitsAgents(expected, now); awaiting != inv.awaiting {
		inv.awaiting, inv.stale = awaiting, true
	}
	tried := inv.startPolls(now)
	inv.describe(nodesChanged, now)
	if !inv.ready {
		select {
		case <-inv.register.Loaded():
		default:
			tried = false
		}
		inv.ready = !inv.settled.IsZero() && (tried || now.Sub(inv.settled) >= readyWithin)
		inv.stale = true
		inv.schedulePass(now.Add(50 * time.Millisecond)) // Settled announces no change
	}
	inv.publish()
	return inv.nextPass.Sub(now)
}

// schedulePass makes the next pass run no later than at. Only a pass may call it.
func (inv *Inventory) schedulePass(at time.Time) {
	if at.Before(inv.nextPass) {
		inv.nextPass = at
	}
}

// reached reports whether a deadline has come. If not, it schedules a pass for it.
func (inv *Inventory) reached(deadline, now time.Time) bool {
	if now.Before(deadline) {
		inv.schedulePass(deadline)
		return false
	}
	return true
}

// applyRoster updates the agents, and schedules the polls that their changes call for.
func (inv *Inventory) applyRoster(members []roster.Member, isExpected func(string) bool, now time.Time) {
	live := make(map[string]bool, len(members))
	for _, m := range members {
		live[m.Name] = true
		a := inv.agents[m.Name]
		if a == nil {
			a = &agent{name: m.Name, turn: make(chan struct{}, 1)}
			inv.agents[m.Name] = a
		}
		if !a.alive || a.member != m {
			if !m.Capabilities.Has(roster.CanHold) {
				a.report, a.err = nil, nil
			}
			a.member, a.alive, a.failures, inv.stale = m, true, 0, true
			a.shown = nil
			if inv.cfg.Objects != nil {
				inv.started[m.Name] = true
			}
			a.pollNow()
		}
	}
	for name, a := range inv.agents {
		expected := isExpected(name)
		if expected && a.alive && !a.counts(now) {
			a.pollNow()
		}
		if a.expected && !expected {
			a.lingersUntil = now.Add(linger)
		}
		a.expected = expected
		if now.Before(a.lingersUntil) {
			inv.schedulePass(a.lingersUntil)
		}
		if a.alive && !live[name] {
			a.alive, inv.stale = false, true
			a.shown = nil
		}
		if !a.alive && !expected {
			delete(inv.agents, name)
			inv.stale = true
		}
	}
}

// awaitsAgents reports whether an expected agent has never reported to this aggregator, while that may be due
// to its start. It returns false for good once half of them have reported, and reportWithin has passed since.
func (inv *Inventory) awaitsAgents(expected []string, now time.Time) bool {
	if inv.joined {
		return false
	}
	unseen := 0
	for _, node := range expected {
		if a := inv.agents[node]; a == nil || a.canHold() && a.report == nil {
			unseen++
		}
	}
	switch {
	case inv.settled.IsZero() || 2*unseen > len(expected):
		inv.halfReported = time.Time{}
	case inv.halfReported.IsZero():
		inv.halfReported = now
	}
	if !inv.halfReported.IsZero() && inv.reached(inv.halfReported.Add(reportWithin), now) {
		inv.joined = true
		return false
	}
	return unseen > 0
}

// closePeriods closes the period of each node whose agent is gone.
func (inv *Inventory) closePeriods(isExpected func(string) bool, now time.Time) {
	missed := map[string]absence{}
	for _, n := range inv.register.View().Nodes() {
		if !n.Open {
			continue
		}
		a := inv.agents[n.Name]
		expected := isExpected(n.Name)
		if a != nil && a.counts(now) || a == nil && expected && !inv.reached(inv.settled.Add(joinWithin), now) {
			continue
		}
		absent, ok := inv.missed[n.Name]
		if !ok || absent.expected != expected {
			absent = absence{now, expected}
			inv.pollHolders(n.Name)
		}
		missed[n.Name] = absent
		inv.register.Gone(n.Name, absent.since)
	}
	// A node stays listed while its period is closed, in case another aggregator opens it again.
	for name, absent := range inv.missed {
		if _, ok := missed[name]; !ok && now.Sub(absent.since) < time.Hour && (inv.agents[name] == nil || !inv.agents[name].counts(now)) {
			missed[name] = absent
		}
	}
	inv.missed = missed
}
