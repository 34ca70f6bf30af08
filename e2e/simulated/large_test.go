package simulated

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	aggregatorfleet "github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
)

// dashboardPanels is the number of queries that a judge sends together.
const dashboardPanels = 3

// A largeness lets the few nodes of a test reach the code for large clusters, in which routing rules nodes out and
// concurrent queries share requests.
type largeness struct {
	// shared counts the requests in which agents have received the operations of several clients' queries.
	shared atomic.Int64
	// queried has the names of the nodes whose series a client's query has requested.
	queried sync.Map
}

// actLargeFor lets the aggregators of every second seed treat any two nodes as many, from their next start on.
func (f *fleet) actLargeFor(seed uint64) {
	if seed%2 == 1 {
		f.large = new(largeness)
	}
}

// requireSharedRequests fails the test if the fleet acts large, and no queries have shared a request.
func (f *fleet) requireSharedRequests() {
	if f.large == nil {
		return
	}
	shared := f.large.shared.Load()
	f.t.Logf("queries have shared %d requests", shared)
	if shared == 0 {
		f.t.Error("the test has not reached the code for large clusters")
	}
}

// observe counts the requests of an aggregator that does not run yet.
func (l *largeness) observe(a *app.Aggregator) {
	via := a.Fleet().Via
	a.Fleet().Via = func(plan agents.ReadPlan) aggregatorfleet.Agents {
		if plan.Urgent { // Rules share requests in any cluster.
			return via(plan)
		}
		return observedAgents{via(plan), l}
	}
}

type observedAgents struct {
	aggregatorfleet.Agents
	*largeness
}

func (o observedAgents) Series(ctx context.Context, node string, r *eval.Request, tail agents.Tail, reserve func(int) bool, each agents.RecordsFunc) (agents.SeriesReply, error) {
	o.queried.Store(node, true)
	if r.Shared && len(r.Operations) > 1 {
		o.shared.Add(1)
	}
	return o.Agents.Series(ctx, node, r, tail, reserve, each)
}
