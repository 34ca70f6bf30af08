package simulated

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// A panel is an instant query of a dashboard.
type panel struct {
	ctx     context.Context
	text    string
	timeout time.Duration
}

// load runs panels concurrently, and returns their results. They start in order.
func (c *churn) load(panels ...panel) []string {
	results := make([]string, len(panels))
	var all sync.WaitGroup
	for i, p := range panels {
		all.Go(func() {
			results[i] = describeResult(c.all[0].app.Evaluator().Instant(p.ctx, p.text, time.Unix(c.epoch+270, 0), promql.Options{Timeout: p.timeout}))
		})
		synctest.Wait()
	}
	all.Wait()
	return results
}

func TestConcurrentQueriesShareRequests(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		const delay = 100 * time.Millisecond
		ctx := c.t.Context()
		cores, throttled := panel{ctx: ctx, text: busyCores}, panel{ctx: ctx, text: throttledRate}
		c.slowDown(delay)
		began := time.Now()
		c.load(cores)
		if took := time.Since(began); took != delay {
			c.t.Errorf("a lone query took %v, want %v", took, delay)
		}

		for name, tt := range map[string]struct {
			last panel
			want []string
		}{
			"similar":         {cores, []string{wire.BundlePath, eval.Path}},
			"long":            {panel{ctx: ctx, text: `sum(rate(node_cpu_seconds_total[1h]))`}, []string{wire.BundlePath, eval.Path, eval.Path}},
			"another tenant":  {panel{ctx: query.Within(ctx, "shop"), text: throttledRate}, []string{wire.BundlePath, eval.Path, eval.Path}},
			"other nodes":     {panel{ctx: ctx, text: `sum(node_load1{node!="node-3"})`}, []string{wire.BundlePath, eval.Path, eval.Path}},
			"another timeout": {panel{ctx, busyCores, time.Second}, []string{wire.BundlePath, eval.Path, eval.Path}},
		} {
			panels := []panel{cores, throttled, cores, tt.last}
			var got, want []string
			for _, p := range panels {
				want = append(want, c.load(p)...)
			}
			requests := c.requestsDuring(func() { got = c.load(panels...) })["node-1"]
			slices.Sort(requests)
			if !slices.Equal(got, want) || !slices.Equal(requests, tt.want) {
				c.t.Errorf("%s: got %q from %q, want %q from %q", name, got, requests, want, tt.want)
			}
		}

		c.log("the query that runs the round is canceled", "")
		want := c.load(throttled)[0]
		canceled, cancel := context.WithCancel(ctx)
		time.AfterFunc(delay/2, cancel)
		if got := c.load(cores, panel{ctx: canceled, text: busyCores}, throttled); !strings.Contains(got[1], "canceled") || got[2] != want {
			c.t.Errorf("got %q, want the second to be canceled, and then %s", got, want)
		}

		c.log("an agent that hangs", "node-3")
		c.slowDown(0)
		c.nodes["node-3"].answering(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		began = time.Now()
		got := c.load(throttled, cores, throttled)
		if took := time.Since(began); got[2] != got[0] || !strings.Contains(got[2], "=> 48 @") || took > 1510*time.Millisecond {
			c.t.Errorf("got %q after %v, want a copy to stand in after the node timeout", got, took)
		}
		c.nodes["node-3"].answering(nil)
		c.wait(5 * time.Second)
		c.all[0].checkIdle()
	})
}

func TestRefreshReadsNoSettledSteps(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		c.advance(600)
		run := func(ctx context.Context, a *aggregator, text string, end int64) string {
			r, err := a.app.Evaluator().Range(ctx, text, time.Unix(c.epoch+60, 0), time.Unix(c.epoch+end, 0), resolution, promql.Options{Strict: true})
			if err != nil {
				c.t.Fatal(err)
			}
			return fmt.Sprint(r.Value)
		}
		for _, ctx := range []context.Context{c.t.Context(), query.Within(c.t.Context(), "shop")} {
			for _, text := range []string{`count by (namespace) (kube_pod_info)`, `count(kube_node_info)`, `sum(container_memory_working_set_bytes{container="none"})`} {
				first := run(ctx, c.all[0], text, 300)
				var again string
				requests := c.requestsDuring(func() { again = run(ctx, c.all[0], text, 300) })
				if again != first || len(requests) > 0 {
					c.t.Errorf("%s: got %s from %q, want %s from the cache", text, again, requests, first)
				}
				got, want := run(ctx, c.all[0], text, 570), run(ctx, c.all[1], text, 570)
				if got != want {
					c.t.Errorf("%s with new steps: got %s, want %s", text, got, want)
				}
				if query.CallerOf(ctx) != nil && (strings.Contains(got, "vault") || strings.HasPrefix(got, "{}")) {
					c.t.Errorf("%s: a tenant sees %s", text, got)
				}
			}
		}
	})
}
