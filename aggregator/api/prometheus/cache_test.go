package prometheus

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A dashboard that refreshes costs its new steps only, and shows the same.
func TestCache(t *testing.T) { still(t, testCache) }

func testCache(t *testing.T) {
	f := newFleet(t, 2)
	h := handlerOf(f)
	end := time.Now().Unix()
	ask := func(h http.Handler, start, end, step int64) map[string]float64 {
		f.steps.Store(0)
		return values(t, get(h, "/api/v1/query_range", "query", `sum by (namespace, container) (rate(container_cpu_usage_seconds_total{container!=""}[5m]))`,
			"start", fmt.Sprint(start), "end", fmt.Sprint(end), "step", fmt.Sprint(step)))
	}
	for _, c := range []struct {
		name             string
		start, end, step int64
		steps            int64
	}{
		{"the first time", 3600, 60, 15, 237},
		{"again", 3600, 60, 15, 4},         // those of the last two minutes may change
		{"a minute later", 3540, 0, 15, 8}, // and their beginning is known
		{"zoomed in", 1800, 900, 15, 0},    // nothing is new
		{"zoomed out", 3615, 0, 15, 242},   // its first step is not known
		{"between the steps", 3607, 2, 15, 241},
		{"other steps", 3600, 0, 30, 121},
		{"a panel of ten minutes", 600, 45, 15, 5},
		{"that of an hour again", 3600, 15, 15, 7},
		{"a time long past", 3630, 3000, 15, 43},
		{"the hour after that", 3600, 0, 15, 8},
	} {
		got := ask(h, end-c.start, end-c.end, c.step)
		if f.steps.Load() != c.steps {
			t.Errorf("%s: nodes were asked for %d steps, want %d", c.name, f.steps.Load(), c.steps)
		}
		if want := ask(handlerOf(f), end-c.start, end-c.end, c.step); len(want) == 0 || !maps.Equal(got, want) {
			t.Errorf("%s: %d values, %d by who has never been asked; or others", c.name, len(got), len(want))
		}
	}
	f.missing = []coverage.Missing{{Node: "node-3", Outcome: coverage.Timeout}}
	for range 2 { // what lacks a node is not kept
		if ask(h, end-3600, end, 60); f.steps.Load() != 61 {
			t.Errorf("with a node missing, nodes were asked for %d steps", f.steps.Load())
		}
	}
}

// namespaceRights permit the pods of some namespaces, or of all if nil.
type namespaceRights []string

func (namespaceRights) Nodes(context.Context) (bool, error) { return false, nil }

func (r namespaceRights) Pods(context.Context, string) (query.Namespaces, error) {
	return query.Namespaces{All: r == nil, Names: r}, nil
}

func (namespaceRights) Events(context.Context, []string) (query.Namespaces, error) {
	return query.Namespaces{}, nil
}

// authenticated is a fleet that needs a caller.
type authenticated struct{ promql.Fleet }

func (authenticated) Policy() query.Policy { return query.Policy{} }

func TestCacheIsKeyedByScope(t *testing.T) { still(t, testCacheIsKeyedByScope) }

func testCacheIsKeyedByScope(t *testing.T) {
	f := newFleet(t, 1)
	open := promql.New(promql.Config{Resolution: resolution, Timeout: time.Minute, Memory: budget.NewMemory(1<<30, 1<<30)}, f, slog.New(slog.DiscardHandler))
	secure, end := open.WithFleet(authenticated{f}), time.Now().Add(-10*time.Minute)
	as := func(r namespaceRights) context.Context { return query.WithCaller(t.Context(), query.NewCaller(r)) }
	run := func(ctx context.Context, e *promql.Evaluator) error {
		f.steps.Store(0)
		_, err := e.Range(ctx, `sum(container_memory_working_set_bytes{container!=""})`, end.Add(-time.Minute), end, resolution, promql.Options{})
		return err
	}
	if err := run(t.Context(), open); err != nil {
		t.Fatal(err)
	}
	if err := run(t.Context(), secure); err == nil {
		t.Error("a query without a caller is served from the cache")
	}
	for i, c := range []struct {
		rights namespaceRights
		cached bool
	}{{nil, true}, {namespaceRights{"shop"}, false}, {namespaceRights{"batch"}, false}, {namespaceRights{"shop"}, true}} {
		if err := run(as(c.rights), secure); err != nil || (f.steps.Load() == 0) != c.cached {
			t.Errorf("query %d, for %v: %v, %d steps computed, want cached = %t", i, c.rights, err, f.steps.Load(), c.cached)
		}
	}
}
