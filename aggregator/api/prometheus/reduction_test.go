package prometheus

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

func TestReducedSubqueries(t *testing.T) { still(t, testReducedSubqueries) }

func testReducedSubqueries(t *testing.T) {
	recorded := mixedFleet(t)
	pushing := handlerOf(recorded)
	plain := handlerOf(recorded, func(c *promql.Config) { c.NoPushdown = true })
	const memory = "max by (pod) (container_memory_working_set_bytes)"
	const load = "sum by (node) (node_load1)" // It has NaN.
	end := time.Now().Unix()
	for _, text := range []string{
		"quantile_over_time(0.95, max by (container, pod) (rate(container_cpu_usage_seconds_total[75s]))[1d:75s])",
		"max_over_time(" + memory + "[20m:1m])",
		"min_over_time((" + memory + ")[20m:] offset 3m)",
		"count_over_time(" + memory + "[10m:37s])",
		"sum(max_over_time(" + memory + "[20m:1m])) / 2",
		"timestamp(max_over_time(" + memory + "[20m:1m]))",
		"max_over_time(max_over_time(" + memory + "[5m:1m])[2m:1m])",
		"absent(count_over_time(" + memory + "[5m:1m] offset 1y))",
		"count_over_time(sum by (__name__) (node_load1)[10m:1m])",
		"max_over_time(node_load1[10m:1m])",
		"max_over_time(" + load + "[20m:15s])",
		"count_over_time(" + load + "[20m:15s])",
		"quantile_over_time(0.05, " + load + "[20m:15s])",
		"quantile_over_time(2, " + load + "[20m:15s])",
	} {
		// A range of one step is planned like an instant query, and has the format of other tests.
		for _, at := range []int64{end, end - 127} {
			parameters := []string{"query", text, "start", fmt.Sprint(at), "end", fmt.Sprint(at), "step", "60"}
			want := values(t, get(plain, "/api/v1/query_range", parameters...))
			w := get(pushing, "/api/v1/query_range", parameters...)
			if d := difference(values(t, w), want); d != "" || len(want) == 0 {
				t.Errorf("%s, with %d values: %s", text, len(want), d)
			}
			warns := strings.Contains(w.Body.String(), "quantile value should be between 0 and 1")
			if warns != strings.HasPrefix(text, "quantile_over_time(2") {
				t.Errorf("%s: warned: %t", text, warns)
			}
		}
	}
}
