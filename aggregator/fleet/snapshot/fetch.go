package snapshot

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// fetch requests a node's newest scrape. It returns a partial scrape together with an
// error.
func (s *Snapshot) fetch(ctx context.Context, node string, q *request, reserve func(int) bool) (x reply, _ error) {
	resolution := s.resolution
	if q.before != nil {
		resolution = q.before.resolution
	}
	to := due(q.to, s.resolution, resolution)
	latest, err := s.client.Latest(ctx, node, wire.Latest{To: to, Since: q.since(), Base: q.base()}, reserve)
	if model.ValidateResolution(latest.Resolution) == nil && due(q.to, s.resolution, latest.Resolution) != to {
		// The node is new, or its sampling interval has changed.
		to = due(q.to, s.resolution, latest.Resolution)
		latest, err = s.client.Latest(ctx, node, wire.Latest{To: to, Since: q.since()}, reserve)
	}
	if err == nil && q.gained(&latest) {
		q.list = true
		latest, err = s.client.Latest(ctx, node, wire.Latest{To: to, Since: q.since()}, reserve)
	}
	whole, has := err == nil, q.before.shown(to) && q.before.whole()
	if !whole && (has || len(latest.Chunks) == 0) {
		return x, err // prefer the previous complete scrape to a partial one
	}
	if err := model.ValidateResolution(latest.Resolution); err != nil {
		return x, &agents.Error{Node: node, Outcome: coverage.VersionSkew, Err: err}
	}
	if query.ClockIsOff(latest.Ahead, s.resolution) {
		return x, &agents.Error{Node: node, Outcome: coverage.Refused, Err: query.ClockError{Ahead: latest.Ahead}}
	}
	if whole && len(latest.Chunks) == 0 && has {
		// The node keeps its last values. Its kubelet does not respond, or its agent has just
		// started.
		why := cmp.Or(latest.KubeletFailure, "its agent has lost its samples, and has no new one yet")
		return x, &agents.Error{Node: node, Outcome: coverage.Refused, Err: errors.New(why), Part: true}
	}
	if has && older(latest.Chunks, q.before.slot) {
		latest.Chunks, to = slices.Concat(q.before.own, q.before.pods), q.before.slot
	}
	a, changed, unreadable := q.parse(&latest, to, whole)
	if unreadable != nil {
		return x, &agents.Error{Node: node, Outcome: coverage.Truncated, Err: unreadable}
	}
	return reply{node: q.node, scrape: a, changes: changed}, err
}

// base returns the node's previous scrape, or nil if there is none.
func (q *request) base() *wire.Base {
	if q.before == nil || q.before.slot == 0 {
		return nil
	}
	return wire.NewBase(q.before.slot, slices.Concat(q.before.own, q.before.pods))
}

// older reports whether a scrape precedes slot. That happens after a node's sampling
// interval was raised, and must not move the node's values back in time.
func older(chunks [][]byte, slot int64) bool {
	if len(chunks) == 0 {
		return false
	}
	first, ok := chunk.First(chunks[0])
	return ok && first < slot
}
