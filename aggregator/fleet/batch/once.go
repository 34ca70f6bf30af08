package batch

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

var errAbandoned = fmt.Errorf("%w in work that several selectors share", obs.ErrPanic)

// A Once is like [sync.Once], but a goroutine that waits for it gives up its turn. All callers must be in the same batch, or
// in none. The zero value is ready for use.
type Once struct {
	mu            sync.Mutex
	started, done bool
	waiters       []turn
	err           error // may be read once done is set
}

// Do calls f if it is the first call. It returns the result of that call. If f panics, only the first caller
// does, and the others get an error.
func (o *Once) Do(ctx context.Context, f func() error) error {
	q := queryOf(ctx)
	o.mu.Lock()
	switch {
	case o.done:
		o.mu.Unlock()
	case o.started:
		next := newTurn(q)
		o.waiters = append(o.waiters, next)
		o.mu.Unlock()
		await(next)
	default:
		o.started = true
		o.mu.Unlock()
		defer o.finish(q)
		o.err = errAbandoned // It remains after a panic.
		o.err = f()
	}
	return o.err
}

// await ends the current turn, if there is one, and waits for the next.
func await(next turn) {
	if q := next.query; q != nil {
		q.batch.mu.Lock()
		q.endTurn()
		q.batch.mu.Unlock()
	}
	<-next.wake
}

// finish lets the waiters continue. q is the query that has called the function, or nil outside a batch.
func (o *Once) finish(q *startedQuery) {
	o.mu.Lock()
	o.done = true
	o.mu.Unlock()
	if q == nil {
		for _, next := range o.waiters {
			close(next.wake)
		}
		return
	}
	b := q.batch
	b.mu.Lock()
	defer b.mu.Unlock()
	var own []turn
	for _, next := range o.waiters {
		if next.query == q {
			own = append(own, next)
		} else {
			b.held = append(b.held, next)
		}
	}
	b.ready = slices.Concat(own, b.ready) // They go first, so that their query ends and frees its memory.
	b.advance()
}

// A result is the state of a call of [Share].
type result[T any] struct {
	once  Once
	value T
}

// Share returns the result of compute. In a batch, only the first query with a key calls it, as with [Once.Do].
func Share[T any, K comparable](ctx context.Context, key K, compute func() (T, error)) (T, error) {
	r := Value[result[T]](ctx, key)
	err := r.once.Do(ctx, func() (err error) {
		r.value, err = compute()
		return err
	})
	return r.value, err
}
