package batch

import (
	"context"
	"time"
)

// A startedQuery is the state of a [Query] that has started. It is guarded by the mutex of its batch.
type startedQuery struct {
	batch   *batch
	timeout time.Duration
	tenant  string
	cancel  context.CancelCauseFunc
	used    time.Duration // in earlier turns
	since   time.Time     // start of the current turn
	// timer ends the current turn or, if the query is slow, the query.
	timer *time.Timer
	slow  bool // it runs without turns
}

// A turn lets a waiting goroutine of a query continue, when wake is closed.
type turn struct {
	query *startedQuery
	wake  chan struct{}
}

func newTurn(q *startedQuery) turn { return turn{q, make(chan struct{})} }

func (q *startedQuery) beginTurn() {
	if q.tenant != "" && q.batch.used[q.tenant] >= tenantTime {
		q.cancel(ErrTenantTime)
	}
	if !q.slow {
		q.batch.running = q
		q.since = time.Now()
		q.timer = time.AfterFunc(slowAfter-q.used, q.demote)
	}
}

func (q *startedQuery) endTurn() {
	if b := q.batch; b.running == q {
		took := time.Since(q.since)
		b.running = nil
		q.used += took
		b.used[q.tenant] += took
		q.timer.Stop()
		if q.tenant == "" && b.gathering != nil {
			b.gathering.postpone()
		}
	}
	q.batch.advance()
}

// demote locks the batch, and takes the turn from a query that has used up its time.
func (q *startedQuery) demote() {
	q.batch.mu.Lock()
	defer q.batch.mu.Unlock()
	if q.batch.running != q {
		return
	}
	q.slow = true
	q.endTurn()
	if q.timeout > 0 {
		q.timer = time.AfterFunc(q.timeout, func() { q.cancel(&SlowError{slowAfter + q.timeout}) })
	}
}
