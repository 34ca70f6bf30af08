package simulated

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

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
