package inventory

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

const (
	// pollEvery is the interval between the polls of an agent that does not change.
	pollEvery = time.Minute
	// pollSoon is the interval while an agent stops or has no sample yet, and the first after a
	// failure.
	pollSoon = 2 * time.Second
	// publishWithin is how long the result of a routine poll may wait for the others, so that they share a view.
	publishWithin = time.Second
)

// pollHolders schedules polls of the holders of a node, whose copies show where its period ends.
func (inv *Inventory) pollHolders(node string) {
	for _, c := range inv.View().Copies(node) {
		if a := inv.agents[c.Holder]; a != nil {
			a.pollNow()
		}
	}
}

// startPolls queues the polls that are due. It reports whether every live agent has been polled once.
func (inv *Inventory) startPolls(now time.Time) (tried bool) {
	tried = true
	for _, a := range inv.agents {
		if !a.alive {
			continue
		}
		tried = tried && (a.tried || !a.canHold())
		switch {
		case a.polling:
		case !inv.reached(a.due, now):
		case !a.canHold():
			a.due = nextRound(now)
			if a.counts(now) {
				inv.register.Running(a.name, startOf(a.member, now))
			}
		default:
			queue := inv.routine
			if a.urgent {
				queue = inv.urgent
			}
			select {
			case queue <- a:
				a.polling, a.urgent, a.due = true, false, nextRound(now)
				inv.polling++
			default:
			}
		}
	}
	if inv.polling > 0 {
		inv.schedulePass(now.Add(publishWithin))
	}
	return tried
}

// nextRound returns the time of the next routine polls. They coincide, so that a quiet fleet causes
// few views.
func nextRound(now time.Time) time.Time {
	return now.Add(now.Truncate(pollEvery).Add(pollEvery).Sub(now)) // keeps the monotonic clock
}

// startOf returns when an agent started, in Unix seconds.
func startOf(m roster.Member, now time.Time) int64 {
	if m.Start.Unix() <= 0 {
		return now.Unix()
	}
	return m.Start.Unix()
}

// work runs queued polls until ctx ends.
func (inv *Inventory) work(ctx context.Context) {
	for {
		var a *agent
		urgent := true
		select {
		case a = <-inv.urgent:
		default:
			select {
			case a = <-inv.urgent:
			case a = <-inv.routine:
				urgent = false
			case <-ctx.Done():
				return
			}
		}
		err := inv.fetch(ctx, a.name, nil) // the agent keeps the error
		inv.mu.Lock()
		inv.endPoll(a, err != nil || urgent)
		inv.mu.Unlock()
	}
}

// endPoll ends a poll. The results of routine polls wait for each other, unless needsPass is set. inv.mu must be held.
func (inv *Inventory) endPoll(a *agent, needsPass bool) {
	a.polling = false
	inv.polling--
	if needsPass || a.urgent || inv.polling == 0 {
		inv.notify()
	}
}
