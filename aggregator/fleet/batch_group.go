package fleet

import (
	"context"
	"slices"
	"sync"
)

// A Group runs functions of one query concurrently. Within [RunBatch], they take turns.
type Group struct {
	places     chan struct{}
	goroutines sync.WaitGroup

	member  *member // nil outside a batch; its batch guards the fields below
	pending int
	waiters []turn
}

// NewGroup returns a group for the query of ctx. Outside a batch, it runs limit functions at a time.
func NewGroup(ctx context.Context, limit int) *Group {
	return &Group{places: make(chan struct{}, limit), member: memberOf(ctx)}
}

// Go calls f in a new goroutine. It may wait until another function has returned.
func (g *Group) Go(f func()) {
	if g.member == nil {
		g.places <- struct{}{}
		g.goroutines.Go(func() {
			defer func() { <-g.places }()
			f()
		})
		return
	}
	b, first := g.member.batch, g.member.newTurn()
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
			b.ready, g.waiters = slices.Concat(g.waiters, b.ready), nil
		}
		g.member.endTurn()
	}()
}

// Wait waits until all functions have returned. Several goroutines may call it.
func (g *Group) Wait() {
	if g.member == nil {
		g.goroutines.Wait()
		return
	}
	b, next := g.member.batch, g.member.newTurn()
	b.mu.Lock()
	if g.pending == 0 {
		b.mu.Unlock()
		return
	}
	g.waiters = append(g.waiters, next)
	g.member.endTurn()
	b.mu.Unlock()
	<-next.wake
}

// Once is like [sync.OnceValue] for the goroutines of a [Group]. Those that wait for f give up their turn.
func Once(ctx context.Context, f func() error) func() error {
	value := sync.OnceValue(f)
	if memberOf(ctx) == nil {
		return value
	}
	g := NewGroup(ctx, 1)
	start := sync.OnceFunc(func() {
		g.Go(func() {
			defer func() { _ = recover() }() // value panics again in each caller.
			_ = value()
		})
	})
	return func() error {
		start()
		g.Wait()
		return value()
	}
}
