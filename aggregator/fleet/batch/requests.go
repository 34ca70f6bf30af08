package batch

import (
	"context"
	"time"
)

// maxGathering limits how long a request waits for others. Each turn of a query without a tenant restarts that wait. In a large
// cluster, those queries may compute for longer, and a second round would only add to the load.
const maxGathering = 5 * time.Second

// gatheringPart limits the whole wait to a part of the batch's time, unless that is less than maxGathering.
const gatheringPart = 3

// A gathering holds the requests that will be sent together.
type gathering struct {
	requests sender
	count    int
	overdue  *time.Timer
	// latest is the latest time for overdue.
	latest time.Time
}

// postpone restarts the wait for further requests.
func (g *gathering) postpone() { g.overdue.Reset(min(maxGathering, time.Until(g.latest))) }

// A sender is a [requestList] of any type.
type sender interface{ send(context.Context) }

type requestList[T any] struct {
	all      []T
	sendFunc func(context.Context, []T)
}

func (l *requestList[T]) send(ctx context.Context) { l.sendFunc(ctx, l.all) }

// Gather is like [Leave], but also hands in a request. When all pending requests are gathered ones, or after a limit, the batch
// passes them to send in a new goroutine. The caller must wait for its own response in between.
//
// All calls in one batch must have the same type of request, and equivalent functions.
func Gather[T any](ctx context.Context, request T, bytes int, send func(context.Context, []T)) (resume func()) {
	q := queryOf(ctx)
	b := q.batch
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.gathering == nil {
		b.beginGathering(&requestList[T]{sendFunc: send})
	}
	list := b.gathering.requests.(*requestList[T])
	list.all = append(list.all, request)
	b.gathering.count++
	return q.leave(bytes)
}

// Leave ends the turn of a query that is about to wait for a response. ctx must belong to a query in a batch. bytes is the
// memory that the request holds meanwhile. The caller must call resume once it has the response. That waits for another turn.
func Leave(ctx context.Context, bytes int) (resume func()) {
	q := queryOf(ctx)
	q.batch.mu.Lock()
	defer q.batch.mu.Unlock()
	return q.leave(bytes)
}

// leave implements [Leave]. It needs the mutex of the batch, and resume locks it.
func (q *startedQuery) leave(bytes int) (resume func()) {
	b := q.batch
	b.pending++
	b.pendingBytes += bytes
	q.endTurn()
	return func() {
		next := newTurn(q)
		b.mu.Lock()
		b.pending--
		b.pendingBytes -= bytes
		b.ready = append(b.ready, next)
		b.advance()
		b.mu.Unlock()
		<-next.wake
	}
}

func (b *batch) beginGathering(requests sender) {
	g := &gathering{requests: requests, latest: time.Now().Add(max(maxGathering, b.timeout/gatheringPart))}
	g.overdue = time.AfterFunc(maxGathering, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.gathering == g {
			b.sendGathered()
		}
	})
	b.gathering = g
}

// sendGathered sends the gathered requests, of which there must be some.
func (b *batch) sendGathered() {
	g := b.gathering
	b.gathering = nil
	g.overdue.Stop()
	b.goroutines.Go(func() { g.requests.send(b.ctx) })
}
