package fleet

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	// A round waits for further calls: coalescingPerNode for each node of its first call, and at most maxCoalescingTime.
	// That is a fraction of the time that its requests take.
	coalescingPerNode, maxCoalescingTime = 100 * time.Microsecond, 50 * time.Millisecond
	// A burst lasts for burstLength after two calls have overlapped. In a burst, each round waits for maxCoalescingTime,
	// because the queries of a dashboard arrive further apart than a round of a hundred nodes would wait.
	burstLength = time.Second
	// maxCoalescedCalls limits a round, because each call has its result only when all have.
	maxCoalescedCalls = 16
	// maxDeadlineSpread is how much of its time a call may lose to another.
	maxDeadlineSpread = 250 * time.Millisecond
)

type coalescedKey struct{}

// Coalesced returns a context whose operations on series wait a moment for the operations of other such queries.
// They then share one request to each node. A dashboard sends its queries together. The context must have a deadline.
func Coalesced(ctx context.Context) context.Context {
	return context.WithValue(ctx, coalescedKey{}, true)
}

func isCoalesced(ctx context.Context) bool { return ctx.Value(coalescedKey{}) != nil }

// A coalescer gathers the calls of queries that arrive together. The zero coalescer is empty.
type coalescer struct {
	mu   sync.Mutex
	open []*round
	// active counts the calls that have entered a round and have not returned.
	active int
	// burstEnd is the end of the last burst.
	burstEnd time.Time
}

// share runs a call. A call to few nodes never waits for others, and a long call has another admission.
func (co *coalescer) share(c *call) ([]coverage.Coverage, error) {
	nodes := c.nodePeriods / len(c.operations)
	if nodes > c.fleet.Fanout.FewNodes() && wire.LengthOf(c.period) == wire.Short {
		co.enter(c, min(time.Duration(nodes)*coalescingPerNode, maxCoalescingTime))
		defer co.leave()
		if err := c.await(); err != nil {
			return nil, err
		}
	}
	return c.merging.run(c.ctx, c.send)
}

// enter adds a call to an open round, or to a new one that starts after a wait. A burst extends the wait.
func (co *coalescer) enter(c *call, wait time.Duration) {
	co.mu.Lock()
	defer co.mu.Unlock()
	co.noteOverlap()
	co.active++
	for _, r := range co.open {
		hasRoom := len(r.calls) < maxCoalescedCalls && r.accepts(c)
		spread := c.deadline().Sub(r.calls[0].deadline()).Abs()
		if hasRoom && spread < maxDeadlineSpread {
			r.add(c)
			return
		}
	}
	r := new(round)
	r.add(c)
	co.open = append(co.open, r)
	time.AfterFunc(wait, func() {
		if co.isInBurst() {
			time.Sleep(maxCoalescingTime - wait)
		}
		co.run(r)
	})
}

// leave ends a call that has entered.
func (co *coalescer) leave() {
	co.mu.Lock()
	defer co.mu.Unlock()
	co.active--
	co.noteOverlap()
}

// noteOverlap begins or extends a burst if another call is active. The caller holds co.mu.
func (co *coalescer) noteOverlap() {
	if co.active > 0 {
		co.burstEnd = time.Now().Add(burstLength)
	}
}

func (co *coalescer) isInBurst() bool {
	co.mu.Lock()
	defer co.mu.Unlock()
	return time.Now().Before(co.burstEnd)
}

// run closes a round, and runs it until the first deadline, or until all calls have ended.
func (co *coalescer) run(r *round) {
	co.mu.Lock()
	co.open = slices.DeleteFunc(co.open, func(other *round) bool { return other == r })
	co.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		for _, c := range r.calls {
			<-c.ctx.Done()
		}
	}()
	first := slices.MinFunc(r.calls, func(a, b *call) int { return a.deadline().Compare(b.deadline()) })
	r.send(ctx, first.merging.fleet.Fanout.Begin, time.Until(first.deadline()))
	releaseCalls(r.calls)
}

func (c *call) deadline() time.Time {
	deadline, _ := c.ctx.Deadline()
	return deadline
}
