package fleet

import (
	"context"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
)

// roundTimeout limits a round, and the further requests of each of its operations. Both fit in the
// usual interval of alert rules, a minute.
const roundTimeout = 20 * time.Second

// batchShares are the shares of the fan-out for batches. They and other queries therefore never wait for
// each other, and a round never waits for the further requests of a large query.
type batchShares struct {
	once            sync.Once
	rounds, further *fanout.Reserved
}

func (f *Fleet) shares() *batchShares {
	s := &f.batchShares
	s.once.Do(func() { s.rounds, s.further = f.Fanout.Reserve(), f.Fanout.Reserve() })
	return s
}

// runInBatch implements [Fleet.run] for a query of a batch. A round makes the first attempt for most nodes.
// The query sends its own requests for the rest: copies, older agents, and responses that are too large or too
// slow for a bundle.
func (f *Fleet) runInBatch(ctx context.Context, m *member, all []nodeQuery, attempt attemptFunc) (release func(), err error) {
	budget, err := f.shares().further.Begin(ctx, 0, roundTimeout)
	if err != nil {
		return nil, err
	}
	j := f.newJob(ctx, budget, all, attempt)
	resume := m.join(j)
	defer resume()
	pending := j.pending()
	// All operations of a round arrive here at once, so a limit on the wait would refuse them together.
	q, err := f.shares().further.Await(ctx, len(pending), roundTimeout)
	if err != nil {
		j.budget.End()
		return nil, err
	}
	f.runPending(ctx, q, all, pending, attempt)
	return func() { q.End(); j.budget.End() }, nil
}

// runBatchRound runs a round in the share of batches.
func (f *Fleet) runBatchRound(ctx context.Context, jobs []*job) {
	r := f.newRound(jobs, agents.Urgent)
	if len(r.nodes) == 0 {
		return
	}
	q, err := f.shares().rounds.Await(ctx, len(r.nodes), roundTimeout)
	if err != nil {
		return // The jobs report that ctx has ended.
	}
	defer q.End()
	r.run(ctx, q)
}
