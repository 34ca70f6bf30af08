package prometheus

import (
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// On node-1 the metrics are collected, and on node-2 some are approximated.
func TestCollectedMetricsInEveryForm(t *testing.T) { still(t, testCollectedMetricsInEveryForm) }

func testCollectedMetricsInEveryForm(t *testing.T) {
	c, f := newCatalogueClient(t)
	f.collectAll()
	now := time.Now().Unix()
	everything := c.instant(`{__name__=~".+"}`, now)
	for name := range catalog.Metadata() {
		if len(everything.where("__name__", func(v string) bool { return v == name })) == 0 && !strings.Contains(name, "kube_") {
			t.Errorf("%s has no series", name)
		}
	}
	for name, count := range map[string]int{
		"node_load1": 1, "container_fs_reads_total": 1, "kubelet_pleg_relist_duration_seconds_bucket": 2, // only on node-1
		"node_cpu_seconds_total": 1 + 4, "node_filesystem_size_bytes": 2, "node_memory_MemTotal_bytes": 2, "node_memory_MemAvailable_bytes": 2,
		"container_memory_cache": 1 + 3, "kubelet_running_pods": 2,
	} {
		want := everything.where("__name__", func(v string) bool { return v == name })
		if len(want) != count {
			t.Errorf("%s: %v, want %d series", name, want, count)
		}
		c.equal(name, c.instant(name, now), want)
		c.checkMatchers(name, want)
		c.checkTimes(name)
		c.checkLabelRoutes(name, want)
		c.checkExports(name, want)
	}
}

// switchedClient returns a fleet of 37 minutes in which node-1 has had the sources in some periods,
// counted in seconds from its start. Its cores are then 40% idle, with totals unlike the approximation's.
func switchedClient(t *testing.T, periods ...period.Period) (_ catalogueClient, _ *fakeFleet, started int64) {
	started = model.BlockOf(time.Now().Unix()) - 2*model.BlockSeconds
	f, enabled := fullFleet(t, started), period.Set{}
	for _, p := range periods {
		enabled = append(enabled, period.Period{From: started + p.From, To: started + p.To})
	}
	for _, cpu := range []string{"0", "1"} {
		for mode, share := range map[string]float64{"idle": 0.4, "user": 0.35, "system": 0.25} {
			f.collect("node-1", "node_cpu_seconds_total", enabled, func(t int64) float64 { return 1e6 + share*float64(t-started) }, "cpu", cpu, "mode", mode)
		}
	}
	for _, name := range []string{"node_memory_MemTotal_bytes", "node_memory_MemAvailable_bytes", "kubelet_running_pods"} {
		f.collect("node-1", name, enabled, func(int64) float64 { return 42 })
	}
	f.collect("node-1", "node_network_receive_bytes_total", enabled, func(t int64) float64 { return float64(t - started) }, "device", "ens5")
	return catalogueClient{t, handlerOf(f, func(c *promql.Config) { c.Objects = fullCluster{started} })}, f, started
}

func TestSourceSwitched(t *testing.T) {
	for name, periods := range map[string][]period.Period{
		"on":           {{From: 1200, To: 9000}},
		"off":          {{From: -900, To: 1200}},
		"on and off":   {{From: 900, To: 1500}},
		"off, then on": {{From: -900, To: 900}, {From: 1500, To: 9000}},
	} {
		t.Run(name, func(t *testing.T) { still(t, func(t *testing.T) { testSourceSwitched(t, periods) }) })
	}
}

func testSourceSwitched(t *testing.T, periods []period.Period) {
	c, _, started := switchedClient(t, periods...)
	over := func(text string, step int) map[string]float64 {
		w := get(c.Handler, "/strict/api/v1/query_range", "query", text, "start", fmt.Sprint(started+367), "end", fmt.Sprint(started+2100), "step", fmt.Sprint(step))
		return values(t, w)
	}
	for _, tc := range []struct {
		text      string
		low, high float64
	}{
		{`count(node_memory_MemTotal_bytes)`, 2, 2},
		{`count(node_memory_MemAvailable_bytes)`, 2, 2},
		{`count(kubelet_running_pods)`, 2, 2},
		{`count(node_network_receive_bytes_total)`, 2, 2},
		{`count(node_cpu_seconds_total{mode="idle"})`, 4, 4},
		{`max(resets(node_cpu_seconds_total[5m]))`, 0, 0},
		{`avg(rate(node_cpu_seconds_total{mode="idle", node="node-1"}[2m]))`, 0.39, 1.01},
		{`max(irate(node_cpu_seconds_total[1m]))`, 0.39, 1.01},
		{`sum(rate(node_cpu_seconds_total{node="node-1"}[5m]))`, 1.9, 2.1}, // Two cores are always in some mode.
	} {
		got := over(tc.text, 11)
		all := slices.Collect(maps.Values(got))
		if len(all) != 158 || slices.Min(all) < tc.low || slices.Max(all) > tc.high {
			t.Errorf("%s: %d values, want 158 from %v to %v: %v", tc.text, len(all), tc.low, tc.high, slices.Sorted(slices.Values(all)))
		}
	}
	// The engine computes an aggregation of "… + 0" from all samples.
	for _, form := range []string{
		`avg by (mode) (rate(node_cpu_seconds_total[2m] offset 1m)%s)`, `max without (node) (node_memory_MemAvailable_bytes%s)`,
		`sum by (device) (rate(node_network_receive_bytes_total[5m])%s)`, `min(kubelet_running_pods%s)`,
	} {
		got, want := over(fmt.Sprintf(form, ""), 23), over(fmt.Sprintf(form, " + 0"), 23)
		if len(want) == 0 || !maps.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) <= 1e-6*math.Abs(b) }) {
			t.Errorf("%s:\n got %v\nwant %v", form, got, want)
		}
	}
	for _, at := range []int64{600, 1080, 1380, 2000} {
		enabled := period.Set(periods).Contains(period.Set{{From: at, To: at + 1}})
		for _, v := range c.instant(`node_memory_MemAvailable_bytes{node="node-1"}`, started+at) {
			if (v == 42) != enabled {
				t.Errorf("at %d s, the value is %v, and the source is enabled: %t", at, v, enabled)
			}
		}
		var devices []string
		c.data(&devices, "label/device/values", "match[]", `node_network_receive_bytes_total{node="node-1"}`, "start", fmt.Sprint(started+at-60), "end", fmt.Sprint(started+at))
		if want := map[bool]string{true: "ens5", false: "eth0"}[enabled]; !slices.Equal(devices, []string{want}) {
			t.Errorf("at %d s, the devices are %v, want %s", at, devices, want)
		}
	}
}

func TestCollectedAggregatedAtNodes(t *testing.T) { still(t, testCollectedAggregatedAtNodes) }

func testCollectedAggregatedAtNodes(t *testing.T) {
	c, f := newCatalogueClient(t)
	f.collectAll()
	now := time.Now().Unix()
	for text, want := range map[string]float64{
		`histogram_quantile(0.5, sum by (le) (rate(kubelet_pleg_relist_duration_seconds_bucket[5m])))`:                  0.5,
		`sum(rate(container_cpu_cfs_throttled_periods_total[1m])) / sum(increase(container_cpu_cfs_periods_total[5m]))`: 1.0 / 300,
		`avg(rate(node_cpu_seconds_total{node="node-1"}[2m]))`:                                                          0.5,
		`count(rate(node_network_receive_bytes_total[5m]))`:                                                             2, // with node-2's approximation
		`sum(topk(1, rate(node_disk_read_bytes_total[10m])))`:                                                           0.5,
	} {
		f.seriesCalls.Store(0)
		c.equal(text, c.instant(text, now), vector{labels.EmptyLabels(): want})
		if calls, raw := f.seriesCalls.Load(), f.selected.Swap(0)+f.pulled.Swap(0); calls != 1 || raw != 0 {
			t.Errorf("%s: %d requests for series, and %d for samples", text, calls, raw)
		}
	}
}

func TestSourceOff(t *testing.T) { still(t, testSourceOff) }

func testSourceOff(t *testing.T) {
	c, f := newCatalogueClient(t)
	f.collectAll()
	for text, warns := range map[string]bool{
		`node_load1`: true, `sum(node_load1)`: true, `node_cpu_seconds_total{mode="iowait"}`: true, `node_load1{node="node-1"}`: false,
		`node_cpu_seconds_total`: false, `sum(kubelet_running_pods)`: false, `{namespace="batch"}`: false, `{node="node-2"}`: false,
	} {
		for _, request := range [][2]string{{"/api/v1/query", "query"}, {"/api/v1/series", "match[]"}, {"/federate", "match[]"}} {
			if strings.Contains(text, "(") && request[1] != "query" {
				continue
			}
			w, strict := get(c.Handler, request[0], request[1], text), get(c.Handler, "/strict"+request[0], request[1], text)
			if w.Code != http.StatusOK || strings.Contains(w.Body.String(), "--sources=proc") != warns || (strict.Code != http.StatusOK) != warns {
				t.Errorf("%s of %s: status %d, and %d below /strict; want a warning: %t\n%.500s", request[0], text, w.Code, strict.Code, warns, strict.Body)
			}
		}
	}
}

// Release 0ae2e56 had these metrics, which now come from a source or are computed from one.
func TestReleasedMetricsNeedNoSource(t *testing.T) {
	still(t, func(t *testing.T) {
		c, _ := newCatalogueClient(t)
		for _, selector := range strings.Fields(`
			node_cpu_seconds_total{mode="idle"} node_cpu_seconds_total{mode=~"user|system"} node_boot_time_seconds node_time_seconds
			node_memory_MemTotal_bytes node_memory_MemAvailable_bytes node_memory_MemFree_bytes node_memory_Cached_bytes node_memory_Buffers_bytes
			node_network_receive_bytes_total{device!="lo"} node_network_transmit_bytes_total node_network_receive_errs_total node_network_transmit_errs_total
			node_filesystem_size_bytes{mountpoint="/"} node_filesystem_avail_bytes{fstype!=""} node_filesystem_files node_filesystem_files_free
			container_memory_cache{container!=""} container_memory_cache{id="/"} node_namespace_pod_container:container_memory_cache
			kubelet_running_pods kubelet_running_containers{container_state="running"} kubelet_node_name
			:node_memory_MemAvailable_bytes:sum instance:node_memory_utilisation:ratio instance:node_cpu_utilisation:rate5m
			node:node_cpu_utilization:ratio_rate5m cluster:node_cpu:ratio_rate5m
			instance:node_network_receive_bytes_excluding_lo:rate5m instance:node_network_transmit_bytes_physical:rate5m
			{job="node-exporter"} {__name__=~"container_cpu_.+"} {__name__=~"instance:.+"} {__name__=~"kubelet_.+"}`) {
			requests := [][3]string{{"/api/v1/query", "query", "%s"}, {"/api/v1/query", "query", "count(%s)"}, {"/api/v1/series", "match[]", "%s"}}
			if selector[0] != '{' {
				requests = append(requests, [3]string{"/api/v1/query", "query", "sum(max_over_time(%s[5m]))"})
			}
			for _, r := range requests {
				text := fmt.Sprintf(r[2], selector)
				if w := get(c.Handler, "/strict"+r[0], r[1], text); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "[{") {
					t.Errorf("%s of %s: status %d: %.300s", r[0], text, w.Code, w.Body)
				}
			}
		}
	})
}

func TestCollectedLimitsAndNaN(t *testing.T) {
	still(t, func(t *testing.T) {
		c, f := newCatalogueClient(t)
		now := time.Now().Unix()
		f.collect("node-1", "node_load1", period.Set{{From: now - 3600, To: now + 15}}, func(int64) float64 { return math.NaN() })
		if got := c.instant("sum(node_load1)", now); len(got) != 1 || !math.IsNaN(got[labels.EmptyLabels()]) {
			t.Errorf("the sum of NaN is %v", got)
		}
		w := get(handlerOf(f, func(c *promql.Config) { c.MaxSamples = 100 }), "/api/v1/query", "query", "node_load1[1h]")
		if w.Code != http.StatusUnprocessableEntity || !strings.Contains(w.Body.String(), "more than 100 samples") {
			t.Errorf("240 samples: %d %.300s", w.Code, w.Body)
		}
	})
}

func TestHistogramMetadata(t *testing.T) {
	still(t, func(t *testing.T) {
		c, f := newCatalogueClient(t)
		f.collectAll()
		const name = "kubelet_pleg_relist_duration_seconds"
		var described map[string][]catalog.Description
		if c.data(&described, "metadata", "metric", name); len(described[name]) != 1 || described[name][0].Type != string(labelled.Histogram) {
			t.Errorf("the metadata is %v", described)
		}
		body := get(c.Handler, "/federate", "match[]", `{__name__=~"`+name+`.*"}`).Body.String()
		if strings.Count(body, "# TYPE") != 1 || !strings.Contains(body, "# TYPE "+name+" histogram\n") || strings.Count(body, "\n"+name) != 4 {
			t.Errorf("/federate:\n%s", body)
		}
	})
}
