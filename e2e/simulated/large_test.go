package simulated

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	aggregatorfleet "github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/e2e/harness/panels"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
)

// dashboardPanels is the number of queries that a judge sends together.
const dashboardPanels = 3

// A largeness lets the few nodes of a test reach the code for large clusters, in which routing rules nodes out and
// concurrent queries share requests.
type largeness struct {
	// shared counts the requests in which agents have received the operations of several clients' queries.
	shared atomic.Int64
	// requests counts the requests for series and states that all nodes have received, apart from those of rules.
	requests atomic.Int64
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
	o.requests.Add(1)
	o.queried.Store(node, true)
	if r.Shared && len(r.Operations) > 1 {
		o.shared.Add(1)
	}
	return o.Agents.Series(ctx, node, r, tail, reserve, each)
}

func (o observedAgents) States(ctx context.Context, node string, q *states.Query, tail agents.Tail, reserve func(int) bool, each func([]byte) error) (agents.StatesReply, error) {
	o.requests.Add(1)
	return o.Agents.States(ctx, node, q, tail, reserve, each)
}

// wantPanelsToShareRequests loads an hour of the fleet and namespace dashboards as Grafana does, and checks the number of
// requests to each node. The fleet must act large. Alone, the queries send 28 requests, of which 3 are for states.
func (c *churn) wantPanelsToShareRequests() {
	c.t.Helper()
	const maxRequests = 11
	const dir = "../../manifests/chart/files/grafana/"
	queries, err := panels.Read("shop", dir+"fleet.json", dir+"namespace.json")
	if err != nil {
		c.t.Fatal(err)
	}
	for _, n := range c.nodes {
		n.delay.Store(int64(20 * time.Millisecond))
		defer n.delay.Store(0)
	}
	c.large.requests.Store(0)
	var sent atomic.Int64
	hour := panels.Range{Length: time.Hour, Step: resolution}
	_, err = hour.Load(c.t.Context(), queries, time.Now(), func(_ context.Context, route string, params url.Values) ([]byte, error) {
		time.Sleep(time.Duration(sent.Add(1)%panels.Concurrency) * 7 * time.Millisecond) // The queries do not arrive at once.
		w := c.all[0].respond("/api/v1/" + route + "?" + params.Encode())
		if w.Code != http.StatusOK || strings.Contains(w.Body.String(), `"warnings"`) {
			return nil, fmt.Errorf("status %d: %.500s", w.Code, w.Body)
		}
		return w.Body.Bytes(), nil
	})
	if err != nil {
		c.t.Fatal(err)
	}
	perNode := float64(c.large.requests.Load()) / float64(len(c.nodes))
	c.t.Logf("%d queries have sent %v requests to each node", len(queries), perNode)
	if perNode > maxRequests {
		c.t.Errorf("want at most %d requests", maxRequests)
	}
}
