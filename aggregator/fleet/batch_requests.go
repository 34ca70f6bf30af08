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

// minRoundTimeout lets a round and its further requests fit in the usual interval of alert rules, a minute.
const minRoundTimeout = 20 * time.Second

// roundTimeoutOf returns the limit of a round, and of the further requests of each of its operations. Both together
// leave a ninth of the batch's time.
func roundTimeoutOf(ctx context.Context) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return minRoundTimeout
	}
	return max(minRoundTimeout, time.Until(deadline)/9*4)
}

// batchShares are the shares of the fan-out for batches. They and other queries therefore never wait for
// each other, and a round never waits for the further requests of a large query.
type batchShares struct {
	once                        sync.Once
	rounds, longRounds, further *fanout.Reserved
}

func (f *Fleet) shares() *batchShares {
	s := &f.batchShares
	s.once.Do(func() {
		s.rounds = f.Fanout.Reserve()
		s.longRounds = f.Fanout.Reserve()
		s.further = f.Fanout.Reserve()
	})
	return s
}

// runInBatch implements a [runFunc] for a query of a batch, which gives up its turn meanwhile.
func (f *Fleet) runInBatch(ctx context.Context, m *member, all []nodeQuery, attempt attemptFunc) (release func(), _ error) {
	resume := m.leave(len(all)*nodeTargets, nil)
	defer resume()
	// Many operations arrive here at once, so a limit on the wait would refuse them together.
	q, err := f.shares().further.Await(ctx, len(all), m.batch.roundTimeout)
	if err != nil {
		return nil, err
	}
	f.runAdmitted(ctx, q, all, attempt)
	return q.End, nil
}

// share runs a call in the next round of the member's batch.
func (m *member) share(c *call) ([]coverage.Coverage, error) {
	resume := m.leave(c.nodePeriods, c)
	err := c.await()
	resume()
	switch {
	case err != nil:
		return nil, err
	case c.ctx.Err() != nil:
		return nil, c.ctx.Err()
	case c.cutShort: // If each call sent its own requests, an overloaded aggregator would have far more work.
		return m.share(newCall(c.ctx, c.seriesRun, c.merging))
	}
	return c.merging.run(c.ctx, c.send)
}

// leave locks the batch, and ends the member's turn while it waits for agents. c, if not nil, joins the next round. resume
// waits for another turn.
func (m *member) leave(nodePeriods int, c *call) (resume func()) {
	b := m.batch
	b.mu.Lock()
	defer b.mu.Unlock()
	b.nodePeriods += nodePeriods
	b.waiting++
	if c != nil {
		b.gather(c)
	}
	m.endTurn()
	return func() {
		next := m.newTurn()
		b.mu.Lock()
		b.nodePeriods -= nodePeriods
		b.waiting--
		b.ready = append(b.ready, next)
		b.advance()
		b.mu.Unlock()
		<-next.wake
	}
}

// gather adds a call to the next rounds.
func (b *batch) gather(c *call) {
	b.gathered = append(b.gathered, c)
	if len(b.gathered) > 1 {
		return
	}
	b.overdue = time.AfterFunc(maxGathering, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.startRounds()
	})
}

// startRounds runs the gathered calls, if there are any.
func (b *batch) startRounds() {
	if len(b.gathered) == 0 {
		return
	}
	var rounds []*round
	for _, c := range b.gathered {
		i := slices.IndexFunc(rounds, func(r *round) bool { return r.accepts(c) })
		if i < 0 {
			i = len(rounds)
			rounds = append(rounds, new(round))
		}
		rounds[i].add(c)
	}
	shares := b.gathered[0].merging.fleet.shares()
	b.gathered = nil
	b.overdue.Stop()
	// Trusted rules come first, and must not wait for the rounds of tenants or of long windows.
	for length, share := range []*fanout.Reserved{wire.Short: shares.rounds, wire.Medium: shares.longRounds, wire.Long: shares.longRounds} {
		b.goroutines.Go(func() {
			for _, r := range rounds {
				if int(wire.LengthOf(r.period)) == length {
					r.run(b.ctx, share.Await, b.roundTimeout)
				}
			}
		})
	}
}
