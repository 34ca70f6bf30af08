package batch

import (
	"context"
	"slices"
	"sync"
)

// A Group runs functions of one query concurrently. Within a batch, they take turns.
type Group struct {
	places     chan struct{}
	goroutines sync.WaitGroup

	query   *startedQuery // nil outside a batch; its batch guards the fields below
	pending int
	waiters []turn
}

// NewGroup returns a group for the query of ctx. Outside a batch, it runs limit functions at a time.
func NewGroup(ctx context.Context, limit int) *Group {
	return &Group{places: make(chan struct{}, limit), query: queryOf(ctx)}
}

// Go calls f in a new goroutine. It may wait until another function has returned.
func (g *Group) Go(f func()) {
	if g.query == nil {
		g.places <- struct{}{}
		g.goroutines.Go(func() {
			defer func() { <-g.places }()
			f()
		})
		return
	}
	b := g.query.batch
	first := newTurn(g.query)
	b.mu.Lock()
	defer b.mu.Unlock()
	g.pending++
	b.ready = append(b.ready, first)
	b.advance()
	go func() {
		<-first.wake
		f()
		b.mu.Lock()
		defer b.mu.Unlock()
		g.pending--
		if g.pending == 0 { // The waiters go first, so that their query ends and frees its memory.
			b.ready = slices.Concat(g.waiters, b.ready)
			g.waiters = nil
		}
		g.query.endTurn()
	}()
}

// Wait waits until all functions have returned. Several goroutines may call it.
func (g *Group) Wait() {
	if g.query == nil {
		g.goroutines.Wait()
		return
	}
	b := g.query.batch
	next := newTurn(g.query)
	b.mu.Lock()
	if g.pending == 0 {
		b.mu.Unlock()
		return
	}
	g.waiters = append(g.waiters, next)
	g.query.endTurn()
	b.mu.Unlock()
	<-next.wake
}
