package fleet

import "context"

// A sharedValue is one that several queries of a batch need. It is guarded by the mutex of the batch.
type sharedValue[T any] struct {
	value   *T
	done    bool
	waiters []turn
}

// OncePerBatch returns the result of compute. Within [RunBatch], only the first query with a key calls it, and the others wait
// for its result. That is nil if it has panicked. Each type of key must always have the same type of result.
func OncePerBatch[K comparable, T any](ctx context.Context, key K, compute func() *T) *T {
	m := memberOf(ctx)
	if m == nil {
		return compute()
	}
	stored, found := m.batch.values.LoadOrStore(key, new(sharedValue[T]))
	shared := stored.(*sharedValue[T])
	if found {
		shared.await(m)
	} else {
		defer shared.finish(m.batch)
		shared.value = compute()
	}
	return shared.value
}

// await gives up the member's turn until the value is set.
func (s *sharedValue[T]) await(m *member) {
	m.batch.mu.Lock()
	if s.done {
		m.batch.mu.Unlock()
		return
	}
	next := m.newTurn()
	s.waiters = append(s.waiters, next)
	m.endTurn()
	m.batch.mu.Unlock()
	<-next.wake
}

func (s *sharedValue[T]) finish(b *batch) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s.done = true
	b.held = append(b.held, s.waiters...)
	b.advance()
}

// unconfined returns a context in which the member works for the whole batch, without the scope and the limits of its query.
func (m *member) unconfined() context.Context { return context.WithValue(m.batch.ctx, memberKey{}, m) }
