package fanout

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// maxFull is the number of concurrent queries to all nodes. One keeps two cores busy,
	// so more would not finish sooner. A few are needed to use the time in which one waits
	// for its last nodes.
	maxFull = 4
	// maxLong is the same for long queries. An agent runs one at a time, so more would only wait there.
	maxLong = 2
	// A waiting query holds about nodeBytes for each node, and half as much again for each further distinct list of node periods.
	// Queries of one operation fill a queue when they hold 1/queuePart of GOMEMLIMIT: with a container of 1 GiB,
	// that is 47 queries to 5000 nodes.
	nodeBytes = 128
	queuePart = 32
)

// admission admits queries to many nodes in order of arrival. It limits their total
// concurrency to that of a fixed number of queries to all nodes.
type admission struct {
	places  *semaphore.Weighted
	inside  atomic.Int64 // admitted queries
	waiting atomic.Int64
	// queued is the sum of the nodes of the waiting queries. No query begins to wait once it has reached maxQueued.
	queued    atomic.Int64
	maxQueued int64
}

func newAdmission(full, places, maxQueued int64) *admission {
	return &admission{places: semaphore.NewWeighted(full * places), maxQueued: maxQueued}
}

// enter waits until a query to some nodes is admitted, for at most maxWait.
func (a *admission) enter(ctx context.Context, nodes, weight int64, maxWait time.Duration) error {
	if !a.places.TryAcquire(weight) {
		if a.queued.Load() >= a.maxQueued {
			return query.Errorf(query.TooManyRequests, "%d queries to many nodes are running and %d more are waiting: try again later, or query one node or pod", a.inside.Load(), a.waiting.Load())
		}
		limited, cancel := context.WithTimeout(ctx, maxWait)
		defer cancel()
		a.queued.Add(nodes)
		defer a.queued.Add(-nodes)
		a.waiting.Add(1)
		err := a.places.Acquire(limited, weight)
		waiting := a.waiting.Add(-1)
		switch {
		case ctx.Err() != nil && err != nil:
			return fmt.Errorf("wait for other queries: %w", ctx.Err())
		case err != nil:
			return query.Errorf(query.TooManyRequests, "%d queries to many nodes are running and %d more are waiting; this one waited for %v: try again later, or query one node or pod", a.inside.Load(), waiting, maxWait)
		}
	}
	a.inside.Add(1)
	return nil
}

func (a *admission) leave(weight int64) {
	a.inside.Add(-1)
	a.places.Release(weight)
}
