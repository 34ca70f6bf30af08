package prometheus

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

func TestQuantileOverTime(t *testing.T) { still(t, testQuantileOverTime) }

func testQuantileOverTime(t *testing.T) {
	recorded := mixedFleet(t)
	f := recorded.Fleet.(*fakeFleet)
	pushing := handlerOf(recorded)
	plain := handlerOf(recorded, func(c *promql.Config) { c.NoPushdown = true })
	const memory = "container_memory_working_set_bytes"
	end := time.Now().Unix()
	for _, tt := range []struct {
		text                string
		readsSamples, warns bool
	}{
		{text: "quantile_over_time(0.95, " + memory + "[1d])"},
		{text: "max by (pod) (quantile_over_time(1 / 3, " + memory + "[10m] offset 2m))"},
		{text: "quantile_over_time(0, node_load1[5m])"}, // It has NaN.
		{text: "quantile_over_time(0.05, node_load1[5m])"},
		{text: "quantile_over_time(1, node_load1[5m]) > 5e8"},
		{text: "sum(quantile_over_time(0.9, kube_pod_info[5m]))"},
		{text: "quantile_over_time(time() % 7 / 7, " + memory + "[5m])", readsSamples: true},
		{text: "quantile_over_time(0.5, " + memory + "[1y])", readsSamples: true},
		{text: "quantile_over_time(95, " + memory + "[5m])", readsSamples: true, warns: true},
		{text: "sum(quantile_over_time(-1, " + memory + "[5m]))", readsSamples: true, warns: true},
		{text: "quantile_over_time(NaN, node_load1[5m])", readsSamples: true, warns: true},
	} {
		parameters := []string{"query", tt.text, "start", fmt.Sprint(end - 1200), "end", fmt.Sprint(end), "step", "120"}
		want := values(t, get(plain, "/api/v1/query_range", parameters...))
		f.pulled.Store(0)
		f.selected.Store(0)
		w := get(pushing, "/api/v1/query_range", parameters...)
		readsSamples := f.pulled.Load() > 0 || f.selected.Load() > 0
		warns := strings.Contains(w.Body.String(), "quantile value should be between 0 and 1")
		if readsSamples != tt.readsSamples || warns != tt.warns {
			t.Errorf("%s: read samples: %t, warned: %t", tt.text, readsSamples, warns)
		}
		if d := difference(values(t, w), want); d != "" || len(want) == 0 {
			t.Errorf("%s, with %d values: %s", tt.text, len(want), d)
		}
	}
}
