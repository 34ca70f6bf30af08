package batch

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	// slowAfter is how long a query may compute before the other queries of its batch stop waiting for it.
	slowAfter = time.Second
	// tenantTime is how long the other queries of a batch wait for the queries of one tenant, in all.
	tenantTime = 5 * time.Second
	// maxPendingBytes bounds the memory of the pending requests. No further query starts while they take this much.
	maxPendingBytes = 60 << 20
	// maxPending is the same limit for their number.
	maxPending = 512
)

// A Query is a query in a batch.
type Query struct {
	// Run must use its context for all requests, and may start goroutines only through a [Group].
	Run func(context.Context)
	// Timeout, if not 0, is the time that remains once the query has computed for a second. Its
	// context then ends with a [*SlowError] as the cause.
	Timeout time.Duration
	// Tenant, if set, shares a limit with the other queries of that tenant. Once their turns have taken
	// 5 s, a query that needs another turn finds its context ended, with [ErrTenantTime] as the cause.
	Tenant string
}

// ErrTenantTime reports that the queries of a [Query.Tenant] have used up their time.
var ErrTenantTime = fmt.Errorf("the queries of this namespace took more than %v together: select fewer series or a shorter time", tenantTime)

// A SlowError reports that a query exceeded [Query.Timeout].
type SlowError struct{ limit time.Duration }

func (e *SlowError) Error() string {
	return fmt.Sprintf("the query took more than %v: select fewer series or a shorter time", e.limit)
}

// Run runs queries as a batch, and returns when all have ended.
func Run(ctx context.Context, queries []Query) {
	b := &batch{unstarted: queries, used: map[string]time.Duration{}}
	b.ctx = context.WithValue(ctx, batchKey{}, b)
	if deadline, ok := ctx.Deadline(); ok {
		b.timeout = time.Until(deadline)
	}
	b.goroutines.Add(len(queries))
	b.mu.Lock()
	b.advance()
	b.mu.Unlock()
	b.goroutines.Wait()
}

// InTurns returns the first query of each tenant, then the second of each, and so on.
func InTurns(queries []Query) []Query {
	var turns [][]Query
	counts := map[string]int{}
	for _, q := range queries {
		turn := counts[q.Tenant]
		counts[q.Tenant]++
		if turn == len(turns) {
			turns = append(turns, nil)
		}
		turns[turn] = append(turns[turn], q)
	}
	return slices.Concat(turns...)
}

// A batch schedules the goroutines of its queries. Its methods need mu, unless they lock it.
type batch struct {
	ctx        context.Context
	timeout    time.Duration  // see [Timeout]
	goroutines sync.WaitGroup // of the queries, and of the requests that are sent together
	values     sync.Map       // see [Value]

	mu        sync.Mutex
	unstarted []Query
	ready     []turn
	held      []turn        // like ready, but likely to add a request
	running   *startedQuery // has the turn; may be nil
	// gathering has the requests that have not been sent. It is nil if there are none.
	gathering *gathering
	// pending counts the requests for which goroutines wait, including the gathered ones.
	pending, pendingBytes int
	used                  map[string]time.Duration // by tenant, in earlier turns
}

// advance gives the turn to the next goroutine if it is free. If no goroutine can continue, or will be able to, it sends
// the gathered requests.
func (b *batch) advance() {
	for b.running == nil {
		switch {
		case len(b.ready) > 0:
			next := b.ready[0]
			b.ready = b.ready[1:]
			next.query.beginTurn()
			close(next.wake)
		case len(b.held) > 0 && b.hasRoom():
			b.ready = append(b.ready, b.held[0])
			b.held = b.held[1:]
		case len(b.unstarted) > 0 && b.hasRoom():
			b.start(b.unstarted[0])
			b.unstarted = b.unstarted[1:]
		default:
			if b.gathering != nil && b.pending <= b.gathering.count {
				b.sendGathered()
			}
			return
		}
	}
}

func (b *batch) hasRoom() bool { return b.pendingBytes < maxPendingBytes && b.pending < maxPending }

// start runs a query, which gets the turn.
func (b *batch) start(query Query) {
	ctx, cancel := context.WithCancelCause(b.ctx)
	q := &startedQuery{batch: b, timeout: query.Timeout, tenant: query.Tenant, cancel: cancel}
	q.beginTurn()
	go func() {
		defer b.goroutines.Done()
		defer cancel(nil)
		query.Run(context.WithValue(ctx, queryKey{}, q))
		b.mu.Lock()
		defer b.mu.Unlock()
		q.timer.Stop()
		q.endTurn()
	}()
}
