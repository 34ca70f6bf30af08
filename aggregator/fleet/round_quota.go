package fleet

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Trusted rules do not wait for a tenant's slow operation, so the tenant's next operation may miss the round that it usually
// shares. It then needs an extra request. Each usual request permits one further request: its repetition, or an extra request.

var errNoQuota = errors.New("an earlier operation of the rule was too slow, and its agent has already received twice the usual number of requests")

// A queryPace describes the progress of a query in a batch.
type queryPace struct {
	// gathering is the number of the gathering that had its last call.
	gathering atomic.Int64
	// isDelayed is set once a node has had no time for one of its operations. It is never set for a trusted rule.
	isDelayed atomic.Bool
}

func (c *call) pace() *queryPace { return batch.QueryValue[queryPace](c.ctx) }

// A requestQuota limits the requests of one batch to each node. It is safe for concurrent use, and its zero value is ready.
type requestQuota struct {
	mu sync.Mutex
	// gatherings counts the sets of calls that the batch has gathered.
	gatherings int64
	nodes      map[string]nodeQuota
}

type nodeQuota struct {
	// gathering is the number of the last gathering with a request to the node.
	gathering int64
	// spare is the number of extra requests that the node may still get.
	spare int
}

// admit sets the extra nodes of the rounds of one gathering. It reports a node as missing if it may get no extra request.
func (q *requestQuota) admit(rounds []*round) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.nodes == nil {
		q.nodes = map[string]nodeQuota{}
	}
	q.gatherings++
	for _, r := range rounds {
		r.extra = q.extraNodes(r.calls)
		q.charge(r)
	}
	for _, r := range rounds {
		r.numberNodes()
		for node := range r.index {
			q.nodes[node] = nodeQuota{gathering: q.gatherings, spare: q.nodes[node].spare}
		}
		for _, c := range r.calls {
			c.pace().gathering.Store(q.gatherings)
		}
	}
}

// extraNodes returns the nodes that only delayed calls need, and that have received the request which those calls have missed.
func (q *requestQuota) extraNodes(calls []*call) map[string]bool {
	extra := map[string]bool{}
	var punctual []*call
	for _, c := range calls {
		pace := c.pace()
		if !pace.isDelayed.Load() {
			punctual = append(punctual, c)
			continue
		}
		for node := range c.nodes() {
			if q.nodes[node].gathering > pace.gathering.Load() {
				extra[node] = true
			}
		}
	}
	if len(extra) == 0 {
		return nil
	}
	for _, c := range punctual {
		for node := range c.nodes() {
			delete(extra, node)
		}
	}
	return extra
}

// charge counts the extra requests of a round, and removes the nodes without a spare request from its calls.
func (q *requestQuota) charge(r *round) {
	exhausted := map[string]bool{}
	for node := range r.extra {
		quota := q.nodes[node]
		if quota.spare == 0 {
			exhausted[node] = true
			continue
		}
		quota.spare--
		q.nodes[node] = quota
	}
	if len(exhausted) == 0 {
		return
	}
	for _, c := range r.calls {
		c.omit(exhausted, &fanout.Result{Outcome: coverage.Timeout, Err: errNoQuota})
	}
}

// credit gives a spare request to each node whose usual request of a round needs no repetition. sent is the result of [round.send].
// That is known only after the round, so a delayed call that is admitted meanwhile may lack a node although a spare request follows.
func (q *requestQuota) credit(r *round, sent *roundRun) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for node, i := range r.index {
		isSlow := sent != nil && len(sent.slow[i]) > 0
		if !isSlow && !r.extra[node] {
			quota := q.nodes[node]
			quota.spare++
			q.nodes[node] = quota
		}
	}
}
