package fanout

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// leastGrace is how long an otherwise finished query waits for probes. It allows for
	// a handshake with a healthy agent. A long query waits for 1/gracePart of its duration.
	leastGrace = 25 * time.Millisecond
	gracePart  = 10
	// gentlePlaces is the initial concurrency of a gentle query. It is low so that other
	// requests are not delayed. It grows by one every gentlePace, so that unresponsive
	// nodes do not stall the query.
	gentlePlaces = 64
	gentlePace   = 2 * time.Millisecond
)

// An execution is one call of [Query.Do].
type execution struct {
	query   *Query
	fanout  *Fanout
	caller  context.Context // ends when the caller cancels
	request RequestFunc
	began   time.Time
	nodes   []string
	own     int      // the requests for nodes[own:] read copies
	results []Result // parallel to nodes; each is written once
	holders map[string]*holder
	plan    plan
}

// run queries the nodes with bounded concurrency, until all are done or ctx ends.
func (a *execution) run(ctx context.Context) {
	f := a.fanout
	a.plan = f.history.plan(a.query, a.nodes[:a.own], a.results, a.began)
	a.planCopies()
	probes := make(chan probe, len(a.plan.due))
	for _, i := range a.plan.due {
		f.prober.add(a.nodes[i], func(healthy bool) { probes <- probe{i, healthy} })
	}
	// Workers are reused, because a goroutine per node would have to grow its stack each
	// time.
	var next atomic.Int64
	var workers sync.WaitGroup
	more, none := context.WithCancel(ctx) // ends when no node is left
	defer none()
	work := func() {
		defer none()
		for n := next.Add(1); n <= int64(len(a.plan.ready)); n = next.Add(1) {
			if i := a.plan.ready[n-1]; i < a.own {
				a.visit(ctx, i)
			} else {
				a.visitCopy(ctx, i)
			}
		}
	}
	places := min(f.places, len(a.plan.ready))
	first := places
	if a.query.isGentle() {
		first = min(places, gentlePlaces)
	}
	for range first {
		workers.Go(work)
	}
	if first < places {
		workers.Go(func() {
			for range places - first {
				select {
				case <-more.Done():
					return
				case <-time.After(gentlePace):
					workers.Go(work)
				}
			}
		})
	}
	if len(a.plan.due) > 0 {
		done := make(chan struct{})
		go func() { workers.Wait(); close(done) }()
		a.probed(ctx, probes, done)
	}
	workers.Wait()
	now := time.Now()
	f.metrics.add(a.results[:a.own], f.history.add(a.query, a.plan, a.nodes, a.results, now), now.Sub(a.began))
}

// probe is the result of probing node i.
type probe struct {
	i       int
	healthy bool
}

// probed queries the nodes whose probes succeed before the other nodes are done, or within
// a short grace period. If there are no other nodes, the grace period is a node timeout.
func (a *execution) probed(ctx context.Context, probes <-chan probe, done <-chan struct{}) {
	again := make(chan int, len(a.plan.due))
	var workers sync.WaitGroup
	defer workers.Wait()
	defer close(again)
	var late <-chan time.Time
	for pending, started := len(a.plan.due), 0; pending > 0; {
		select {
		case p := <-probes:
			pending--
			if !p.healthy {
				continue
			}
			again <- p.i
			if started < probesAtATime {
				started++
				workers.Go(func() {
					for i := range again {
						a.visit(ctx, i)
					}
				})
			}
		case <-done:
			grace := max(leastGrace, time.Since(a.began)/gracePart)
			if len(a.plan.ready) == 0 {
				grace = a.fanout.nodeTimeout + leastGrace
			}
			late, done = time.After(grace), nil
		case <-late:
			return
		case <-ctx.Done():
			return
		}
	}
}
