package fleet

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	// A round waits for further calls for gatheringPerNode for each node of the first, and at most for maxLobbyTime. That is a
	// fraction of the time that its requests take.
	gatheringPerNode, maxLobbyTime = 100 * time.Microsecond, 50 * time.Millisecond
	// maxLobbyCalls limits a round, because each call has its result only when all have.
	maxLobbyCalls = 16
	// maxDeadlineSpread is how much of its time a call may lose to another.
	maxDeadlineSpread = 250 * time.Millisecond
)

type gatheredKey struct{}

// Gathered returns a context whose operations on series wait a moment for those of other such queries, and then share one request
// to each node. A dashboard sends its queries together. The context must have a deadline.
func Gathered(ctx context.Context) context.Context {
	return context.WithValue(ctx, gatheredKey{}, true)
}

func isGathered(ctx context.Context) bool { return ctx.Value(gatheredKey{}) != nil }

// A lobby gathers the calls of queries that arrive together. The zero lobby is empty.
type lobby struct {
	mu   sync.Mutex
	open []*round
}

// share runs a call. One on few nodes never waits for others, and a long one has another admission.
func (l *lobby) share(c *call) ([]coverage.Coverage, error) {
	nodes := c.targets / len(c.operations)
	if nodes > fanout.FewNodes && wire.LengthOf(c.period) == wire.Short {
		l.enter(c, min(time.Duration(nodes)*gatheringPerNode, maxLobbyTime))
		if err := c.await(); err != nil {
			return nil, err
		}
	}
	return c.merging.run(c.ctx, c.send)
}

// enter adds a call to an open round, or to a new one that starts after a wait.
func (l *lobby) enter(c *call, wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.open {
		if len(r.calls) < maxLobbyCalls && r.accepts(c) && c.deadline().Sub(r.calls[0].deadline()).Abs() < maxDeadlineSpread {
			r.add(c)
			return
		}
	}
	r := new(round)
	r.add(c)
	l.open = append(l.open, r)
	time.AfterFunc(wait, func() { l.run(r) })
}

// run closes a round, and runs it until the first deadline, or until all calls have ended.
func (l *lobby) run(r *round) {
	l.mu.Lock()
	l.open = slices.DeleteFunc(l.open, func(other *round) bool { return other == r })
	l.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		for _, c := range r.calls {
			<-c.ctx.Done()
		}
	}()
	first := slices.MinFunc(r.calls, func(a, b *call) int { return a.deadline().Compare(b.deadline()) })
	r.run(ctx, first.merging.fleet.Fanout.Begin, time.Until(first.deadline()))
}

func (c *call) deadline() time.Time {
	deadline, _ := c.ctx.Deadline()
	return deadline
}
