package agents

import (
	"context"
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	// spareAfter is how long a request waits for an open connection before it opens another. Most requests end within
	// milliseconds, and a further connection costs a handshake and memory on both sides.
	spareAfter = 250 * time.Millisecond
	// noPatience lets [pool.acquire] return at once if all connections are busy.
	noPatience = time.Nanosecond
)

// A lane is a class of requests. All lanes share one pool of connections. Each lane but longLane also
// has a spare pool, so that no query stops those of a shorter period, and none stops autoscalers.
type lane int

const (
	longLane   lane = iota // operations on more than [wire.LongSeconds] of history
	mediumLane             // those on more than [wire.MediumSeconds]
	shortLane              // other operations, orders and changes
	urgentLane             // rules, and the Dashboard
	newestLane             // the newest values, and probes
	lanes
)

// laneOf returns the lane of a request.
func (c *Client) laneOf(q *request) lane {
	if q.background {
		return longLane
	}
	if q.path == wire.LatestPath {
		return newestLane
	}
	if len(c.plan.Pieces) == 0 {
		return shortLane
	}
	switch length := wire.LengthOf(c.plan.Pieces[0].Period); {
	case length == wire.Long:
		return longLane
	case length == wire.Medium:
		return mediumLane
	case c.plan.Urgent:
		return urgentLane
	}
	return shortLane
}

// acquire returns a connection for a request in a lane. A request for the newest values waits for no request of another lane.
func (t *Transport) acquire(ctx context.Context, to Endpoint, in lane) (*pooledConn, error) {
	shared := &t.pools[longLane]
	if in != newestLane {
		c, err := shared.acquire(ctx, to, 1, spareAfter)
		if !errors.Is(err, errBusy) {
			return c, err
		}
	}
	if in == longLane {
		return shared.acquire(ctx, to, perNode, 0)
	}
	c, err := shared.acquire(ctx, to, perNode, noPatience)
	if errors.Is(err, errBusy) {
		return t.pools[in].acquire(ctx, to, perNode, 0)
	}
	isPeriodic := in == urgentLane || in == newestLane
	if err == nil && isPeriodic { // Such requests collide again, and each collision would cost a handshake.
		shared.keepAll(c)
	}
	return c, err
}

type queuedKey struct{}

// WithQueued returns a context for one request. While that request waits for a connection, it calls
// advanced whenever the requests before it have made progress. Such a wait is no sign of a failed node.
// It also calls advanced while the client computes the result from raw data.
func WithQueued(ctx context.Context, advanced func()) context.Context {
	return context.WithValue(ctx, queuedKey{}, advanced)
}

// reportAdvance calls the function of [WithQueued], if ctx has one.
func reportAdvance(ctx context.Context) {
	if advanced, ok := ctx.Value(queuedKey{}).(func()); ok {
		advanced()
	}
}
