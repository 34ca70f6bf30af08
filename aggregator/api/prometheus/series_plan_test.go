package prometheus

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"net/http"
	"testing"
	"time"

	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

// Series that nodes compute equal those that an unmodified engine computes from the samples.
func TestSeriesAsPulled(t *testing.T) { still(t, testSeriesAsPulled) }

func testSeriesAsPulled(t *testing.T) {
	f := newFleet(t, 2)
	e := promql.New(promql.Config{Resolution: resolution, Timeout: time.Minute, Memory: budget.NewMemory(1<<30, 1<<30)}, f, slog.New(slog.DiscardHandler))
	engine := prom.NewEngine(prom.EngineOpts{MaxSamples: 1e6, Timeout: time.Minute, LookbackDelta: time.Minute, EnableAtModifier: true})
	const (
		memory = `container_memory_working_set_bytes`
		cpu    = `container_cpu_usage_seconds_total{job="kubelet", pod=~".+", container!=""}`
		step   = 137 * time.Second
	)
	end := time.Now()
	start := end.Add(-2 * time.Hour) // before the first sample
	for text, pushed := range map[string]bool{
		memory:                                  true,
		memory + " offset 7m":                   true,
		"-" + memory + " / 2":                   true,
		"last_over_time(" + memory + "[3m])":    true,
		"rate(" + cpu + "[1h])":                 true,
		"irate(" + cpu + "[1m]) > 0.5":          true,
		"max_over_time(" + memory + "[20m:2m])": true,
		"quantile(0.9, " + memory + ")":         true,
		"avg(" + memory + ")":                   true,

		"rate(container_network_receive_bytes_total[5m])":                                    true,
		"rate(node_network_receive_bytes_total[5m])":                                         true,
		"sum by (kubernetes_node) (" + memory + ")":                                          true,
		"sum by (kubernetes_node) (node_network_receive_bytes_total)":                        true,
		"quantile_over_time(0.95, max by (container, pod) (rate(" + cpu + "[75s]))[1d:75s])": true,

		"timestamp((" + memory + "))":                            false,
		"absent(" + memory + `{namespace="shop", pod="absent"})`: false,
		memory + " @ end()":                                      false,
	} {
		f.pulled.Store(0)
		got, err := e.Range(t.Context(), text, start, end, step, promql.Options{})
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if pushed && f.pulled.Load() > 0 {
			t.Errorf("%s: samples were pulled", text)
		}
		var want map[string]float64
		err = e.Do(t.Context(), promql.Options{}, func(ctx context.Context, s *promql.Session) error {
			q, err := engine.NewRangeQuery(ctx, s, nil, text, start, end, step)
			if err != nil {
				return err
			}
			matrix, err := q.Exec(ctx).Matrix()
			want = pointsOf(matrix)
			return err
		})
		matrix, _ := got.Value.(prom.Matrix)
		tolerance := 1e-12
		if text[0] == 'q' { // An aggregation of rates has nine digits.
			tolerance = 1e-9
		}
		if got := pointsOf(matrix); err != nil || len(want) == 0 || !maps.EqualFunc(got, want, func(x, y float64) bool { return math.Abs(x-y) <= tolerance*math.Abs(y) }) {
			t.Errorf("%s: error %v, %d points, want %d:\n%.600s\nwant\n%.600s", text, err, len(got), len(want), fmt.Sprint(got), fmt.Sprint(want))
		}
	}
}

// pointsOf returns the values of a matrix by labels and time.
func pointsOf(matrix prom.Matrix) map[string]float64 {
	all := map[string]float64{}
	for _, s := range matrix {
		for _, p := range s.Floats {
			all[fmt.Sprint(s.Metric, p.T)] = p.F
		}
	}
	return all
}

// The limit on samples applies to the result. The 20 containers have about 5000 samples, and
// none at most steps.
func TestSeriesLimitAppliesToResult(t *testing.T) {
	still(t, func(t *testing.T) {
		h := handlerOf(newFleet(t, 2), func(c *promql.Config) { c.MaxSamples = 500 })
		end := time.Now().Unix()
		for _, text := range []string{`container_memory_working_set_bytes{container!=""}`, `rate(container_cpu_usage_seconds_total{container!=""}[1h])`} {
			for step, want := range map[string]int{"3600": http.StatusOK, "90": http.StatusUnprocessableEntity} {
				if w := get(h, "/api/v1/query_range", "query", text, "start", fmt.Sprint(end-8*86400), "end", fmt.Sprint(end), "step", step); w.Code != want {
					t.Errorf("%s, step %s: %d %.200s", text, step, w.Code, w.Body)
				}
			}
		}
	})
}
