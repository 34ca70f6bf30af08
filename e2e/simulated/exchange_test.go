package simulated

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// A routeUsage counts the requests to one route, and the bytes of their URLs and bodies and of their responses' bodies.
type routeUsage struct{ requests, received, sent int }

// A meter counts the requests that an agent receives from aggregators. It is safe for concurrent use.
type meter struct {
	mu     sync.Mutex
	routes map[string]routeUsage
}

type countingWriter struct {
	http.ResponseWriter
	bytes int
}

func (w *countingWriter) Write(b []byte) (int, error) {
	w.bytes += len(b)
	return w.ResponseWriter.Write(b)
}

func (w *countingWriter) Flush() { _ = http.NewResponseController(w.ResponseWriter).Flush() }

func (w *countingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// meter lets a handler serve the node's aggregators, and counts their requests.
func (n *node) meter(handler http.Handler) *meter {
	m := &meter{routes: map[string]routeUsage{}}
	agent := n.handler
	n.answering(func(w http.ResponseWriter, r *http.Request) {
		if identity.ClientOf(r.TLS).Role != identity.Aggregator {
			agent.ServeHTTP(w, r)
			return
		}
		counted := &countingWriter{ResponseWriter: w}
		handler.ServeHTTP(counted, r)
		m.mu.Lock()
		defer m.mu.Unlock()
		used := m.routes[r.URL.Path]
		m.routes[r.URL.Path] = routeUsage{used.requests + 1, used.received + len(r.RequestURI) + int(r.ContentLength), used.sent + counted.bytes}
	})
	return m
}

// take returns the usage since the last call, without the routes for changes.
func (m *meter) take() map[string]routeUsage {
	m.mu.Lock()
	defer m.mu.Unlock()
	routes := m.routes
	m.routes = map[string]routeUsage{}
	maps.DeleteFunc(routes, func(path string, _ routeUsage) bool {
		return path == states.UpdatePath || strings.HasPrefix(path, copies.ClusterPath)
	})
	return routes
}

func requestsIn(routes map[string]routeUsage) (count int) {
	for _, used := range routes {
		count += used.requests
	}
	return count
}

// withoutAttachments lets an agent ignore the attachments of a request, so that polls and confirmations arrive at their own routes.
func withoutAttachments(r *http.Request) *http.Request {
	if r.URL.Path != wire.LatestPath {
		return r
	}
	plain := r.Clone(r.Context())
	plain.Method = http.MethodGet
	return plain
}

// dials returns the number of connections that the aggregator has opened.
func (a *aggregator) dials() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.conns)
}

// watchPage repeats the requests of the page's first view every 15 s for a minute.
func (c *churn) watchPage() {
	c.t.Helper()
	for range 4 {
		c.wait(15 * time.Second)
		for _, path := range append(firstView(), "/api/v1/node?latest=true&partial=deny") {
			if w := c.all[0].respondWithin(c.t.Context(), path); w.Code != http.StatusOK {
				c.t.Errorf("%s after %d s: %d %s", path, c.second(), w.Code, w.Body)
			}
		}
	}
}

// A delayedRing takes some time for each read of its history.
type delayedRing struct {
	peer.Ring
	// delay is in nanoseconds.
	delay, reads atomic.Int64
}

func (r *delayedRing) Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error] {
	r.reads.Add(1)
	time.Sleep(time.Duration(r.delay.Load()))
	return r.Ring.Chunks(ctx, q)
}

// withRing returns the agent's handler, whose operations on the node's own series read another ring.
func (n *node) withRing(ring peer.Ring) http.Handler {
	cfg := peer.Config{Node: n.name, Resolution: n.every, Retention: retention, Periods: n.ring.Periods, Changes: n.holder.Changes(), Series: n.holder.Series().Reader}
	slow := peer.Handler(cfg, ring, http.NotFoundHandler(), silent, prometheus.NewRegistry())
	agent := n.handler
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == eval.Path && r.URL.RawQuery == "" {
			slow.ServeHTTP(w, r)
		} else {
			agent.ServeHTTP(w, r)
		}
	})
}

// withAllRules runs a test in a steady fleet with one aggregator, the built-in rules, and a team's rules on scraped series. The agent of
// node-3 is like an agent of 9bb9f453.
func withAllRules(t *testing.T, test func(c *churn)) {
	t.Helper()
	withScraping(t, func(c *churn) {
		for _, name := range c.expected.Nodes() {
			c.deploy(name, "shop", "web-"+name)
			for i := range 3 {
				c.run(c.nodes[name], fmt.Sprintf("vault/secret-%s-%d/%036d", name, i, c.random.Uint64()), "app")
			}
		}
		c.advance(602) // The first checks of selectors are over.
		c.watchPage()
		test(c)
	}, func(c *churn) {
		c.apis = c.apis[:1]
		c.addRules("shop", ruleGroup{Name: "web", Rules: []ruleSpec{
			{Alert: "Errors", Expr: `sum(rate(http_requests_total{code="200"}[2m])) / sum(rate(http_requests_total[2m])) < 0.9`},
			{Alert: "NoSeriesYet", Expr: `http_requests_total{code="418"} > 0`},
			{Alert: "Slow", Expr: `histogram_quantile(0.9, sum by (le) (rate(http_request_duration_seconds_bucket[2m]))) > 5`},
		}})
		c.flags = append(c.flags, "--alert-builtin=true", "--node-timeout=20s") // A delayedRing reports no progress.
		c.nodes["node-3"].lacks = roster.CanAbridge
		for _, n := range c.nodes {
			n.enableSources()
			n.restart(true)
		}
	})
}

func TestRequestsOfAMinute(t *testing.T) {
	t.Parallel()
	withAllRules(t, func(c *churn) {
		// Both nodes and targets have an up.
		_, requests := c.wantBatch([]promql.Query{{Text: "avg by (job) (up)", Time: time.Now().Add(-2 * resolution)}})
		c.wantRequestsForSeries(requests, 1)
		c.wantFewRequests()
		c.wantFewRequestsInOverload()
	})
}

// wantFewRequests checks the requests and the handshakes of some minutes. They last until a second connection would have been closed
// and opened again.
func (c *churn) wantFewRequests() {
	const maxRequests = 6
	meters := map[string]*meter{}
	for name, n := range c.nodes {
		meters[name] = n.meter(n.handler)
	}
	dials := c.all[0].dials()
	for range 8 {
		c.watchPage()
		used := map[string]map[string]routeUsage{}
		for _, name := range slices.Sorted(maps.Keys(meters)) {
			routes := meters[name].take()
			used[name] = routes
			c.t.Logf("%d s, %s: %+v", c.second(), name, routes)
			hasOwnRequests := routes[copies.Path].requests == 1 && routes[targets.Path].requests == 1
			switch {
			case routes[wire.LatestPath].requests != 4, routes[eval.Path].requests == 0:
				c.t.Errorf("%s lacks requests: %+v", name, routes)
			case name == "node-3" && !hasOwnRequests:
				c.t.Errorf("the earlier agent has received %+v", routes)
			case name != "node-3" && requestsIn(routes) > maxRequests:
				c.t.Errorf("%s has received more than %d requests: %+v", name, maxRequests, routes)
			}
		}
		// The patches and the results of the attachments take about as much as the whole scrapes alone.
		abridged, whole := used["node-1"], used["node-3"]
		if abridged[wire.LatestPath].sent > whole[wire.LatestPath].sent*5/4 || abridged[eval.Path].received > whole[eval.Path].received/8 {
			c.t.Errorf("node-1 has exchanged %+v, and the earlier agent %+v", abridged, whole)
		}
		for _, a := range c.all[0].app.Fleet().Inventory.View().Agents() {
			if age := time.Since(a.At); age > time.Minute || len(a.Copies) != 2 || len(a.Copies[0].Namespaces) != 2 {
				c.t.Errorf("the report of %s is %v old: %+v", a.Name, age, a)
			}
		}
	}
	c.wantValue(`count(up{job="shop/web"} == 1)`, c.second()-20, "3")
	c.wantBatch(builtinQueries())
	if opened := c.all[0].dials() - dials; opened != 0 {
		c.t.Errorf("%d connections were opened", opened)
	}
}

// wantFewRequestsInOverload lets node-1 run out of time in each round. One further request is enough at first, and then it is not.
func (c *churn) wantFewRequestsInOverload() {
	n := c.nodes["node-1"]
	ring := &delayedRing{Ring: n.holder.History()}
	m := n.meter(n.withRing(ring))
	queries := builtinQueries()
	evaluate := c.all[0].app.Evaluator().Batch
	evaluate(c.t.Context(), queries) // The new handler lacks the texts.
	m.take()
	ring.reads.Store(0)
	want := evaluate(c.t.Context(), queries)
	usual := requestsIn(m.take())
	reads := time.Duration(ring.reads.Load())
	for _, step := range []struct {
		delay   time.Duration
		isWhole bool
	}{{12 * time.Second / reads, true}, {48 * time.Second / reads, false}} {
		c.advance(c.second()/60*60 + 95) // The rules of this minute have run.
		m.take()
		ring.delay.Store(int64(step.delay))
		got := evaluate(c.t.Context(), queries)
		ring.delay.Store(0)
		routes := m.take()
		delete(routes, wire.LatestPath)
		c.t.Logf("with reads of %v: %+v", step.delay, routes)
		if count := routes[eval.Path].requests + routes[wire.ChunksPath].requests; count <= usual || count > 2*usual {
			c.t.Errorf("with reads of %v, node-1 has received %+v, and usually %d requests", step.delay, routes, usual)
		}
		incomplete := 0
		for i := range got {
			gotText, wantText := describeResult(got[i].Result, got[i].Err), describeResult(want[i].Result, want[i].Err)
			if strings.Contains(gotText, "lacks node-1 timeout") {
				incomplete++
			} else if gotText != wantText {
				c.t.Errorf("%s: got %s, want %s", queries[i].Text, gotText, wantText)
			}
		}
		if (incomplete == 0) != step.isWhole {
			c.t.Errorf("with reads of %v, %d results lack node-1", step.delay, incomplete)
		}
	}
}
