package simulated

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	core "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// requestsDuring returns the paths of the queries for history that each running agent receives during do.
func (f *fleet) requestsDuring(do func()) map[string][]string {
	var mu sync.Mutex
	paths := map[string][]string{}
	for name, n := range f.nodes {
		if n.agent == nil || n.answers.Load() != nil {
			continue
		}
		handler := n.handler
		n.answering(func(w http.ResponseWriter, r *http.Request) {
			if slices.Contains([]string{wire.ChunksPath, eval.Path, states.QueryPath}, r.URL.Path) {
				mu.Lock()
				paths[name] = append(paths[name], r.URL.Path)
				mu.Unlock()
			}
			handler.ServeHTTP(w, r)
		})
		defer n.answering(nil)
	}
	do()
	mu.Lock()
	defer mu.Unlock()
	return maps.Clone(paths)
}

// describeResult returns the sorted series and the coverage of a result, or the error.
func describeResult(r *promql.Result, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	lines := strings.Split(r.Value.String(), "\n")
	slices.Sort(lines)
	c := &r.Coverage
	for _, m := range c.Lacking() {
		lines = append(lines, fmt.Sprint("lacks ", m.Node, " ", m.Outcome))
	}
	return fmt.Sprint(lines, c.Expected, c.Answered, c.FromCopies, c.Lost, c.Unwatched, c.Uncollected)
}

// wantBatch checks that a batch returns what single queries do. It returns the results and the requests.
func (f *fleet) wantBatch(queries []promql.Query) (results []promql.BatchResult, requests map[string][]string) {
	f.t.Helper()
	e := f.all[0].app.Evaluator()
	requests = f.requestsDuring(func() { results = e.Batch(f.t.Context(), queries) })
	for i, q := range queries {
		ctx := f.t.Context()
		if q.Namespace != "" {
			ctx = query.Within(ctx, q.Namespace)
		}
		if got, want := describeResult(results[i].Result, results[i].Err), describeResult(e.Instant(ctx, q.Text, q.Time, promql.Options{})); got != want {
			f.t.Errorf("%s in %q:\n\t%s\nalone:\n\t%s", q.Text, q.Namespace, got, want)
		}
	}
	if status := f.all[0].fanout.Status(); status.HeldBytes != 0 || f.all[0].fanout.Memory().Reserved() != 0 {
		f.t.Errorf("the budgets are still in use: %d bytes of responses", status.HeldBytes)
	}
	return results, requests
}

// wantRequestsForSeries checks how many requests with operations on series each node has received.
func (f *fleet) wantRequestsForSeries(requests map[string][]string, want int) {
	f.t.Helper()
	for name := range f.nodes {
		if got := strings.Count(fmt.Sprint(requests[name]), eval.Path); got != want {
			f.t.Errorf("%s received %q, want %d for series", name, requests[name], want)
		}
	}
}

func TestBatchSharesOneRequestPerNode(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		c.edit("shop/web-node-1", func(p *core.Pod) { p.Status.ContainerStatuses[0].RestartCount = 3 })
		c.advance(600)
		var queries []promql.Query
		for _, namespace := range []string{"", "shop"} {
			for _, text := range []string{
				throttledRate, busyCores, throttledRate,
				`sum by (pod) (container_memory_working_set_bytes{container="app"}) / on (pod) sum by (pod) (container_cpu_cfs_periods_total)`,
				`sum by (pod) (changes(kube_pod_container_status_restarts_total[8m]))`,
				`stddev_over_time(container_memory_working_set_bytes{container="app"}[2m])`,
				`node_load1`, `kube_pod_info`, `vector(1)`, `syntax(`, `kube_pod_info * on () kube_pod_info`,
			} {
				queries = append(queries, promql.Query{Text: text, Time: time.Unix(c.epoch+570, 0), Namespace: namespace})
			}
		}
		results, requests := c.wantBatch(queries)
		c.wantRequestsForSeries(requests, 1)
		for i, r := range results {
			got := describeResult(r.Result, r.Err)
			if i == 0 && !strings.Contains(got, "=> 48 @") || queries[i].Namespace != "" && r.Err == nil && strings.Contains(got, "secret") {
				t.Errorf("%s in %q: %s", queries[i].Text, queries[i].Namespace, got)
			}
		}
		if r := results[len(queries)/2+1]; r.Err != nil || r.Result.Value.String() != "" {
			t.Errorf("a query within a namespace sees nodes: %s", describeResult(r.Result, r.Err))
		}

		c.log("an agent that cannot evaluate the summary", "node-2")
		c.nodes["node-2"].lacks = roster.CanEvaluate
		c.nodes["node-2"].restart(true)
		c.wait(30 * time.Second)
		without, _ := c.wantBatch(queries)
		for i, r := range without {
			got, want := describeResult(r.Result, r.Err), describeResult(results[i].Result, results[i].Err)
			if got != want {
				t.Errorf("%s in %q: got %s, want %s", queries[i].Text, queries[i].Namespace, got, want)
			}
		}

		c.log("an agent that hangs", "node-3")
		c.nodes["node-3"].answering(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		if results, _ = c.wantBatch(queries); results[0].Result.Coverage.FromCopies != 1 {
			t.Errorf("no copy stands in: %s", describeResult(results[0].Result, results[0].Err))
		}

		c.log("no copies either", "node-3")
		c.nodes["node-1"].kill()
		c.nodes["node-2"].kill()
		c.wait(time.Minute)
		confined := c.all[0].app.Evaluator().Batch(c.t.Context(), queries)[len(queries)/2]
		if got := describeResult(confined.Result, confined.Err); !strings.Contains(got, "lacks node-3") {
			t.Errorf("the coverage does not name the node: %s", got)
		}
	})
}

func TestBatchSendsLargeQueriesAlone(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		at := time.Unix(c.epoch+370, 0)
		long := fmt.Sprintf(`sum(node_load1{mode!=%q})`, strings.Repeat("x", eval.MaxPatternSize/2))
		_, requests := c.wantBatch([]promql.Query{{Text: long, Time: at}, {Text: busyCores, Time: at}, {Text: throttledRate, Time: at}})
		c.wantRequestsForSeries(requests, 2)
	})
}

func TestRulesShareTheInputOfUp(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		at := time.Unix(c.epoch+300, 0)
		_, alone := c.wantBatch([]promql.Query{{Text: `up{job="kubelet", metrics_path="/metrics"}`, Time: at}})
		_, all := c.wantBatch([]promql.Query{
			{Text: "up", Time: at}, {Text: "avg by (job) (up)", Time: at}, {Text: `up{node="node-2"}`, Time: at}, {Text: "up", Time: at, Namespace: "shop"},
		})
		if !slices.Equal(alone["node-1"], []string{eval.Path}) || !slices.Equal(all["node-1"], alone["node-1"]) {
			t.Errorf("several rules sent %q, and one sent %q", all["node-1"], alone["node-1"])
		}

		// wantBatch compares the input from a round with the input of a client's query.
		wantUp := func(event string) {
			c.log(event)
			for range 8 {
				c.wait(17 * time.Second)
				at := time.Now().Add(-2 * resolution)
				c.wantBatch([]promql.Query{{Text: "up", Time: at}, {Text: "timestamp(up)", Time: at}, {Text: busyCores, Time: at}})
			}
		}
		c.nodes["node-1"].failing(errors.New("connection refused"))
		wantUp("a kubelet fails")
		c.nodes["node-1"].failing(nil)
		c.nodes["node-2"].kill()
		wantUp("it recovers, and an agent dies")
		c.expected.set("node-2", false)
		wantUp("its node is deleted")
	})
}

// builtinQueries returns the queries of one evaluation of the built-in alerts, two slots ago.
func builtinQueries() (queries []promql.Query) {
	at := time.Now().Add(-2 * resolution)
	for _, g := range rule.Builtin() {
		for _, r := range g.Rules {
			queries = append(queries, promql.Query{Text: r.Expr, Time: at})
		}
	}
	return queries
}

func TestBuiltinAlertsShareRequests_Slow(t *testing.T) {
	testenv.Slow(t, "simulates half an hour")
	t.Parallel()
	withSources(t, "", func(c *churn) {
		c.advance(2000) // beyond the longest window
		results, requests := c.wantBatch(builtinQueries())
		// The source host is off, and its approximations need a second round.
		c.wantRequestsForSeries(requests, 2)
		for _, r := range results {
			if r.Err != nil {
				t.Error(r.Err)
			}
		}
	})
}
