package prometheus

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func twoWeeks(c *promql.Config) {
	c.Retention = func() time.Duration { return 14 * 24 * time.Hour }
}

func TestLongRangesKeepResults(t *testing.T) { still(t, testLongRangesKeepResults) }

// Each range has another start and step, so that the slices of nodes end at different samples.
func testLongRangesKeepResults(t *testing.T) {
	time.Sleep(10 * time.Minute)
	f := mixedFleet(t)
	pushing := handlerOf(f, twoWeeks)
	plain := handlerOf(f, func(c *promql.Config) { c.NoPushdown = true })
	const seeds = 150
	withValues := 0
	for seed := range seeds {
		g := queryGenerator{rand.New(rand.NewPCG(uint64(seed), 2))}
		text, ranks := g.query()
		end := time.Now().Unix() - g.Int64N(300)
		start := end - 30*3600 - g.Int64N(24*3600)
		parameters := []string{"query", text, "start", fmt.Sprint(start), "end", fmt.Sprint(end), "step", fmt.Sprint(200 + g.IntN(400))}
		got := values(t, get(pushing, "/api/v1/query_range", parameters...))
		want := values(t, get(plain, "/api/v1/query_range", parameters...))
		if ranks {
			got, want = withoutLabels(got), withoutLabels(want)
		}
		if d := difference(got, want); d != "" {
			t.Errorf("seed %d: %.300s: %s", seed, text, d)
		}
		withValues += min(1, len(want))
	}
	if withValues < seeds/2 {
		t.Errorf("only %d of %d queries had values", withValues, seeds)
	}
}

func TestLongSubqueriesRunOnNodes(t *testing.T) { still(t, testLongSubqueriesRunOnNodes) }

func testLongSubqueriesRunOnNodes(t *testing.T) {
	f := newFleet(t, 2)
	pushing := handlerOf(f)
	plain := handlerOf(f, func(c *promql.Config) { c.NoPushdown = true })
	now := fmt.Sprint(time.Now().Unix())
	for _, text := range []string{
		`quantile_over_time(0.95, max by (pod) (rate(container_cpu_usage_seconds_total{container="app"}[75s]))[14d:75s])`,
		`count_over_time(max by (pod) (container_memory_working_set_bytes{container="app"})[14d:75s])`,
		`sum_over_time(avg(container_memory_working_set_bytes{container="app"})[1h:100ms])`,
	} {
		parameters := []string{"query", text, "start", now, "end", now, "step", "1"}
		want := values(t, get(plain, "/api/v1/query_range", parameters...))
		f.pulled.Store(0)
		got := values(t, get(pushing, "/api/v1/query_range", parameters...))
		if d := difference(got, want); d != "" || len(want) == 0 || f.pulled.Load() > 0 {
			t.Errorf("%s: %d series, %d reads of samples: %s", text, len(got), f.pulled.Load(), d)
		}
	}
}

func TestSplitQueryNamesMissingNodes(t *testing.T) {
	still(t, func(t *testing.T) {
		f := newFleet(t, 1)
		f.missing = []coverage.Missing{{Node: "node-2", Outcome: coverage.Timeout}}
		w := get(handlerOf(f, twoWeeks), "/api/v1/query", "query", "max_over_time(sum(container_memory_working_set_bytes)[14d:1m])")
		if want := "1 of 2 nodes lack samples of the queried period (node-2: timeout)"; !strings.Contains(w.Body.String(), want) {
			t.Errorf("got %s, want the warning %q", w.Body, want)
		}
	})
}

// A leisurelyFleet takes 20 s for each operation on series.
type leisurelyFleet struct{ *fakeFleet }

func (f leisurelyFleet) Series(ctx context.Context, mergers []*eval.Merger, timeout time.Duration) ([]eval.Outcome, error) {
	const duration = 20 * time.Second
	if !sleep.For(ctx, duration) || timeout < duration {
		return nil, context.DeadlineExceeded
	}
	return f.fakeFleet.Series(ctx, mergers, timeout)
}

func TestLongQueriesGetMoreTime(t *testing.T) { still(t, testLongQueriesGetMoreTime) }

func testLongQueriesGetMoreTime(t *testing.T) {
	h := handlerOf(leisurelyFleet{newFleet(t, 1)}, twoWeeks, func(c *promql.Config) { c.Timeout = 5 * time.Second })
	const metric = "container_memory_working_set_bytes"
	daysAgo := func(days int) string { return fmt.Sprint(time.Now().AddDate(0, 0, -days).Unix()) }
	for _, tt := range []struct {
		route      string
		parameters []string
		want       int
	}{
		{"query", []string{"query", "max_over_time(" + metric + "[1d])"}, http.StatusServiceUnavailable},
		{"query", []string{"query", "max_over_time(" + metric + "[1h] offset 7d)"}, http.StatusServiceUnavailable},
		{"query", []string{"query", "max_over_time(" + metric + "[14d])", "timeout", "5s"}, http.StatusServiceUnavailable},
		{"query", []string{"query", "max_over_time(" + metric + "[14d])"}, http.StatusOK},
		{"query", []string{"query", "max_over_time(sum(" + metric + ")[14d:1h])"}, http.StatusOK},
		{"query_range", []string{"query", "sum(" + metric + ")", "start", daysAgo(14), "end", daysAgo(0), "step", "2h"}, http.StatusOK},
		{"label/pod/values", []string{"match[]", metric, "start", daysAgo(14)}, http.StatusOK},
	} {
		if w := get(h, "/api/v1/"+tt.route, tt.parameters...); w.Code != tt.want {
			t.Errorf("%s %q: status %d, want %d: %s", tt.route, tt.parameters, w.Code, tt.want, w.Body)
		}
	}
}
