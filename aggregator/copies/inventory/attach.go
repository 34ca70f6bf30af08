package inventory

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
)

// AttachPoll implements agents.PollFunc. A routine poll goes with the last request for the newest values before it is due. If
// there is no such request, or it returns no report, the poll is sent when it is due.
func (inv *Inventory) AttachPoll(node string) (_ *peer.Poll, done func(*copies.Report)) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	a := inv.agents[node]
	now := time.Now()
	if a == nil || !a.mayAttach(now) {
		return nil, nil
	}
	select {
	case a.turn <- struct{}{}:
	default:
		return nil, nil
	}
	asked := request{from: a.member, previous: a.report, at: now}
	due := a.due
	a.due = nextRound(due.Add(time.Second))
	a.polling = true
	inv.polling++
	return &peer.Poll{Known: a.report.hash}, func(raw *copies.Report) {
		if raw != nil {
			inv.countPoll(nil)
			inv.record(a, inv.accept(node, raw, asked), nil)
		}
		<-a.turn
		inv.mu.Lock()
		defer inv.mu.Unlock()
		if raw == nil && due.Before(a.due) {
			a.due = due
		}
		inv.endPoll(a, raw == nil)
	}
}

// mayAttach reports whether the agent's next poll is a routine one, and is due before its next slot.
func (a *agent) mayAttach(now time.Time) bool {
	isSteady := a.alive && a.err == nil && a.report != nil && sameProcess(a.report.from, a.member)
	if !isSteady || a.polling {
		return false
	}
	isRoutine := a.due.Sub(nextRound(now)).Abs() < time.Second
	return isRoutine && a.due.Sub(now) <= time.Duration(a.report.resolution)*time.Second
}
