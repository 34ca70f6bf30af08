package fanout

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// perHolder limits the concurrent requests of one query for the copies on one agent. After a
// scale-down, an agent holds dozens. It reads two at a time, so more would only take connections.
const perHolder = 2

// A holder is the state of one agent's requests for copies, within one execution.
type holder struct {
	turns chan struct{} // has an element for each running request
	// down is the result of a request that shows the agent to be unreachable. The remaining
	// requests get the same result, instead of waiting for one timeout after another.
	down atomic.Pointer[Result]
}

// planCopies adds the requests for copies to the plan. They skip an agent whose breaker is open, but
// never change a breaker: an unreadable copy must not make the holder's own node missing.
func (a *execution) planCopies() {
	if a.own == len(a.nodes) {
		return
	}
	a.holders = map[string]*holder{}
	for i := a.own; i < len(a.nodes); i++ {
		h := a.holders[a.nodes[i]]
		if h == nil {
			h = &holder{turns: make(chan struct{}, perHolder)}
			a.holders[a.nodes[i]] = h
			if len(a.nodes) > 1 {
				h.down.Store(a.fanout.history.unreachable(a.query, a.nodes[i], a.began))
			}
		}
		a.plan.ready = append(a.plan.ready, i)
	}
}

// visitCopy sends request i when its holder has a turn. The wait does not count as the holder's time.
func (a *execution) visitCopy(ctx context.Context, i int) {
	h := a.holders[a.nodes[i]]
	h.turns <- struct{}{} // running requests end with ctx
	defer func() { <-h.turns }()
	if down := h.down.Load(); down != nil {
		a.results[i] = Result{Outcome: down.Outcome, Err: down.Err}
		return
	}
	a.visit(ctx, i)
	r := &a.results[i]
	// A request may involve several agents, so the error must name this one.
	if e, ok := errors.AsType[*agents.Error](r.Err); ok && e.Node == a.nodes[i] && r.own && r.Outcome == coverage.Timeout {
		h.down.Store(r)
	}
}

// unreachable returns the result for an agent whose breaker is open for a query, and otherwise nil.
func (h *history) unreachable(q *Query, agent string, now time.Time) *Result {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.nodes[agent]
	if r == nil {
		return nil
	}
	b := &r.breakers[q.class]
	isOpen := b.state(now) == open && b.who == h.incarnation(agent)
	if !isOpen || !b.stops(q.patience) {
		return nil
	}
	return new(r.skipped(q.class, now))
}
