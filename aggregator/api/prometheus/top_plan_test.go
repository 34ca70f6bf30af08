package prometheus

import (
	"fmt"
	"maps"
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

// What nodes leave out is nothing that the engine chooses from all series, which it does if k is
// no literal.
func TestTopAsPulled(t *testing.T) { still(t, testTopAsPulled) }

func testTopAsPulled(t *testing.T) {
	f := newFleet(t, 4)
	h := handlerOf(f)
	end := time.Now().Unix()
	ask := func(text string) map[string]float64 {
		return values(t, get(h, "/api/v1/query_range", "start", fmt.Sprint(end-1800), "end", fmt.Sprint(end), "step", "37", "query", text))
	}
	const cpu = `rate(container_cpu_usage_seconds_total{container!=""}[5m])`
	for _, of := range []string{
		cpu, "sum by (node, pod) (" + cpu + ")", "avg without (container) (" + cpu + ")", "sum by (container) (" + cpu + ")",
		`container_memory_working_set_bytes`, `last_over_time(container_memory_working_set_bytes{container="app"}[2m])`,
		"sum by (pod) (" + cpu + ")", "avg by (pod) (" + cpu + ")",
		`sum by (node) (container_memory_working_set_bytes)`, "node_namespace_pod_container:container_memory_working_set_bytes",
	} {
		for _, choice := range []string{"topk(1", "topk(3", "bottomk(2", "topk(100"} {
			f.pulled.Store(0)
			got := ask(choice + ", " + of + ")")
			if f.pulled.Load() > 0 {
				t.Errorf("%s, %s): samples were pulled", choice, of)
			}
			want := ask(choice + " + 0, " + of + ")")
			if len(want) == 0 || !maps.EqualFunc(got, want, func(x, y float64) bool { return math.Abs(x-y) <= 1e-9*y }) {
				t.Errorf("%s, %s):\n%.600s\nwant\n%.600s", choice, of, fmt.Sprint(got), fmt.Sprint(want))
			}
		}
	}
}

func TestTopOfMoreThanFits(t *testing.T) {
	still(t, func(t *testing.T) {
		h := handlerOf(newFleet(t, 30), func(c *promql.Config) { c.MaxSamples = 12 })
		for text, want := range map[string]int{
			`topk(3, sum by (node, pod) (container_memory_working_set_bytes{container!=""}))`: http.StatusOK,
			`topk(3, sum by (pod) (container_memory_working_set_bytes{container!=""}))`:       http.StatusUnprocessableEntity,
		} {
			if w := get(h, "/api/v1/query", "query", text); w.Code != want {
				t.Errorf("%s: %d %s", text, w.Code, w.Body)
			}
		}
	})
}
