package fanout

import (
	"context"
	"math"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
)

// reservedFull is the number of concurrent queries to all nodes in a [Reserved]. One can
// run while another waits for its last nodes.
const reservedFull = 2

// Reserved is capacity for queries to many nodes that other queries cannot use. It is
// meant for a few callers with small responses. It is safe for concurrent use.
type Reserved struct {
	fanout    *Fanout
	class     Class
	admission *admission
}

// Reserve returns capacity in addition to that of [Fanout.Begin].
func (f *Fanout) Reserve(class Class) *Reserved {
	return &Reserved{f, class, newAdmission(reservedFull, int64(f.places), math.MaxInt64)}
}

// Begin is like [Fanout.Begin], but a query to many nodes waits only for other queries of
// r. Neither the responses nor the failures of clients' queries keep it from querying a node.
func (r *Reserved) Begin(ctx context.Context, nodes int, timeout time.Duration) (*Query, error) {
	return r.begin(ctx, nodes, timeout, timeout/2)
}

// Await is like [Reserved.Begin], but waits for other queries until ctx ends. The timeout starts afterwards.
func (r *Reserved) Await(ctx context.Context, nodes int, timeout time.Duration) (*Query, error) {
	q, err := r.begin(ctx, nodes, timeout, math.MaxInt64)
	if err != nil {
		return nil, err
	}
	q.deadline = time.Now().Add(timeout)
	return q, nil
}

func (r *Reserved) begin(ctx context.Context, nodes int, timeout, maxWait time.Duration) (*Query, error) {
	f := r.fanout
	q := f.newQuery(timeout)
	q.account = budget.AccountOf(ctx)
	q.class = r.class
	if r.class == Dashboard { // It reads in the background, and only from nodes that are known to respond.
		q.patience = max(q.patience, timeout/2)
	}
	q.maxBytes += f.processBudget / reservePart / 2
	if nodes <= f.fewNodes {
		return q, nil
	}
	return f.begin(ctx, q, r.admission, q.maxBytes, nodes, maxWait)
}
