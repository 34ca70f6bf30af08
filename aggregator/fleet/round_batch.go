package fleet

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	// minRoundTimeout lets a round and its further requests fit in the usual interval of alert rules, a minute.
	minRoundTimeout = 20 * time.Second
	// nodePeriodBytes is the memory of a plan for each node period. nodeQueryBytes is the memory for each node of an operation
	// outside a round.
	nodePeriodBytes, nodeQueryBytes = 120, 600
)

// roundTimeoutOf returns the limit of a round, and of the further requests of each of its operations. Both together
// leave a ninth of the batch's time.
func roundTimeoutOf(ctx context.Context) time.Duration {
	return max(minRoundTimeout, batch.Timeout(ctx)/9*4)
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
		s.rounds = f.Fanout.Reserve(fanout.Rules)
		s.longRounds = f.Fanout.Reserve(fanout.Rules)
		s.further = f.Fanout.Reserve(fanout.Rules)
	})
	return s
}

// runInBatch implements a [runFunc] for a query of a batch, which gives up its turn meanwhile.
func (f *Fleet) runInBatch(ctx context.Context, all []nodeQuery, attempt attemptFunc) (release func(), _ error) {
	resume := batch.Leave(ctx, len(all)*nodeQueryBytes)
	defer resume()
	// Many operations arrive here at once, so a limit on the wait would refuse them together.
	q, err := f.shares().further.Await(ctx, len(all), roundTimeoutOf(ctx))
	if err != nil {
		return nil, err
	}
	f.runAdmitted(ctx, q, all, attempt)
	return q.End, nil
}

// shareInBatch runs a call in the next round of its batch. All queries of that batch must query f.
func (f *Fleet) shareInBatch(c *call) ([]coverage.Coverage, error) {
	resume := batch.Gather(c.ctx, c, c.nodePeriods*nodePeriodBytes, f.runRounds)
	err := c.await()
	resume()
	switch {
	case err != nil:
		return nil, err
	case c.ctx.Err() != nil:
		return nil, c.ctx.Err()
	case c.cutShort: // If each call sent its own requests, an overloaded aggregator would have far more work.
		return f.shareInBatch(newCall(c.ctx, c.seriesRun, c.merging))
	}
	return c.merging.run(c.ctx, c.send)
}

// runRounds runs the calls that a batch has gathered.
func (f *Fleet) runRounds(ctx context.Context, calls []*call) {
	rounds := roundsOf(calls)
	quota := batch.Value[requestQuota](ctx, f)
	quota.admit(rounds)
	shares := f.shares()
	var running sync.WaitGroup
	// Trusted rules come first, and must not wait for the rounds of tenants or of long windows.
	for length, share := range []*fanout.Reserved{wire.Short: shares.rounds, wire.Medium: shares.longRounds, wire.Long: shares.longRounds} {
		running.Go(func() {
			for _, r := range rounds {
				if int(wire.LengthOf(r.period)) != length {
					continue
				}
				sent := r.send(ctx, share.Await, roundTimeoutOf(ctx))
				quota.credit(r, sent)
				if sent == nil {
					releaseCalls(r.calls)
					continue
				}
				running.Go(func() { sent.finish(ctx, shares.further.Await, r.extra) })
			}
		})
	}
	running.Wait()
}

func (c *call) isOfTenant() bool { return batch.Tenant(c.ctx) != "" }

// roundsOf adds each call to the first round that accepts it.
func roundsOf(calls []*call) (rounds []*round) {
	for _, c := range calls {
		i := slices.IndexFunc(rounds, func(r *round) bool { return r.accepts(c) })
		if i < 0 {
			i = len(rounds)
			rounds = append(rounds, new(round))
		}
		rounds[i].add(c)
	}
	return rounds
}
