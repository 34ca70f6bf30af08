package simulated

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	core "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/export"
)

// exportedMetrics has a metric of each kind that is exported by default.
var exportedMetrics = []string{
	"kube_pod_info", "kube_pod_container_resource_requests", "kube_node_status_condition", "machine_cpu_cores", "ALERTS",
	"namespace_workload_pod:kube_pod_owner:relabel", "namespace_cpu:kube_pod_container_resource_requests:sum",
	"node_namespace_pod_container:container_cpu_usage_seconds_total:sum_rate5m", "instance:node_cpu_utilisation:rate5m",
}

// exportAlerts need an export that has been behind for longer than other tests run.
var exportAlerts = []string{"RollcallExportBehind"}

// withExport is like [withScraping] at 600 s, for a fleet whose aggregators export to a store in memory. Each node
// runs a pod of a StatefulSet, and an application.
func withExport(t *testing.T, test func(c *churn), prepare ...func(*churn)) {
	t.Helper()
	exports := func(c *churn) { c.exportTo("", "test") }
	withScraping(t, func(c *churn) {
		for _, node := range c.expected.Nodes() {
			c.schedule(node, "bank", "db-"+node, "StatefulSet", core.PodSpec{Containers: []core.Container{requesting("app", "1", "1Gi")}})
			c.deploy(node, "shop", "web-"+node)
		}
		c.advance(600)
		test(c)
		if len(c.store.changed) > 0 {
			t.Errorf("samples were repeated with other values: %v", c.store.changed)
		}
	}, append([]func(*churn){exports}, prepare...)...)
}

// exporter returns the aggregator that holds the claim.
func (f *fleet) exporter() *aggregator {
	f.t.Helper()
	content, _, _ := f.exported.Load(f.t.Context())
	var doc struct{ Holder string }
	if err := sharedstate.Decode(content, 1<<20, &doc); err != nil {
		f.t.Fatal(err)
	}
	i := slices.IndexFunc(f.all, func(a *aggregator) bool { return a.name == doc.Holder })
	if i < 0 {
		f.t.Fatal("no aggregator exports")
	}
	return f.all[i]
}

// wantExported compares the store with PromQL in each minute from one second through another.
func (c *churn) wantExported(from, to int64, metrics ...string) {
	c.t.Helper()
	for second := from; second <= to; second += 60 {
		for _, metric := range metrics {
			vector, _ := c.vectorAt(metric, second)
			got, _ := c.store.at(c.epoch+second, metric)
			maps.DeleteFunc(got, func(name string, _ float64) bool { return name != metric && !strings.HasPrefix(name, metric+"{") })
			if want := valuesByMetric(vector); len(want) == 0 || !areClose(got, want, 1e-6) {
				c.t.Fatalf("at %d s, %s differs: the store has\n\t%v\nand Rollcall\n\t%v", second, metric, without(got, want), without(want, got))
			}
		}
	}
}

// without returns the values that others lacks.
func without(values, others map[string]float64) map[string]float64 {
	rest := maps.Clone(values)
	maps.DeleteFunc(rest, func(name string, v float64) bool {
		other, ok := others[name]
		return ok && isClose(v, other, 1e-6)
	})
	return rest
}

// wantIncomplete checks the series about the export from one second on. want has a digit for each minute.
func (c *churn) wantIncomplete(from int64, want string) {
	c.t.Helper()
	var got []byte
	for i := range int64(len(want)) {
		values, _ := c.store.at(c.epoch+from+60*i, export.Incomplete)
		v, ok := values[export.Incomplete]
		if ok {
			got = append(got, '0'+byte(v))
		} else {
			got = append(got, '-')
		}
	}
	if string(got) != want {
		c.t.Errorf("from %d s on, %s is %s, want %s; %s", from, export.Incomplete, got, want, c.exporter().exportPage())
	}
}

// wantSamples checks the number of values and of stale markers at one time, in the series whose labels contain a text.
func (c *churn) wantSamples(text string, second int64, values, markers int) {
	c.t.Helper()
	got, ended := c.store.at(c.epoch+second, text)
	if len(got) != values || len(ended) != markers {
		c.t.Errorf("at %d s, %s has %v and the markers %v; want %d and %d", second, text, got, ended, values, markers)
	}
}

func (a *aggregator) exportPage() string {
	text, _ := json.Marshal(a.app.Exporter().Page().Data())
	return string(text)
}

func (c *churn) wantAlerting(name string, want bool) {
	c.t.Helper()
	vector, _ := c.vectorAt(`ALERTS{alertstate="firing", alertname="`+name+`"}`, c.second()-60)
	if isFiring := len(vector) > 0; isFiring != want {
		c.t.Errorf("at %d s, %s fires: %t, want %t", c.second(), name, isFiring, want)
	}
}

func builtinAlerts(c *churn) { c.flags = append(c.flags, "--alerts") }

func TestExportHasEveryMinuteThroughFaults(t *testing.T) {
	t.Parallel()
	withExport(t, func(c *churn) {
		c.wantExported(420, 540, exportedMetrics...)
		c.wantSamples(`up{instance="rollcall", job="kube-state-metrics"}`, 540, 1, 0)
		c.wantSamples(`up{instance="node-1", job="kubelet"`, 540, 2, 0)
		c.wantSamples(`job="shop/web"`, 540, 0, 0) // Agents send these.

		killed := c.exporter()
		killed.kill()
		c.advance(610)
		c.forget("bank/db-node-1")
		c.advance(720)
		if c.exporter() == killed {
			t.Error("the claim has not passed to the other aggregator")
		}
		killed.start()

		c.advance(830)
		for _, a := range c.all { // an update
			a.restart()
			c.wait(30 * time.Second)
		}
		c.advance(1010)
		c.wantExported(960, 960, "kube_pod_info")

		c.store.down.Store(true)
		c.advance(1250)
		c.exporter().restart()
		c.advance(2700)
		c.wantAlerting("RollcallExportBehind", true)
		c.wantAlerting("RollcallSinkFailing", false)
		c.store.down.Store(false)
		c.advance(3300)
		c.wantAlerting("RollcallExportBehind", false)

		c.wantExported(600, 3240, exportedMetrics...)
		c.wantIncomplete(420, strings.Repeat("0", 48))
		c.wantSamples(`kube_pod_info{created_by_kind="StatefulSet", created_by_name="db-node-1"`, 660, 0, 1)
		c.wantSamples(`kube_pod_info{created_by_kind="StatefulSet", created_by_name="db-node-1"`, 720, 0, 0)
	}, builtinAlerts)
}

func TestExportGoesOnWhileStoreRejects(t *testing.T) {
	t.Parallel()
	withExport(t, func(c *churn) {
		c.store.rejects.Store(true)
		c.advance(1800)
		c.wantExported(600, 1740, "kube_pod_info")
		c.wantAlerting("RollcallSinkFailing", true)
		c.wantAlerting("RollcallExportBehind", false)
	}, builtinAlerts)
}

func TestExportPausesWithoutAPIServer(t *testing.T) {
	t.Parallel()
	withExport(t, func(c *churn) {
		c.setAPIDown(true)
		c.advance(900)
		c.wantIncomplete(660, "---")
		c.setAPIDown(false)
		c.advance(1260)
		c.wantExported(600, 1200, "instance:node_cpu_utilisation:rate5m")
		c.wantIncomplete(720, "11") // The states are unknown.
		c.wantIncomplete(1140, "00")
	})
}

func TestExportOfDeadNode(t *testing.T) {
	t.Parallel()
	withExport(t, func(c *churn) {
		const target = `job="shop/web", namespace="shop", pod="web-node-3"`
		// An agent that is back within a minute leaves no trace.
		c.advance(640)
		c.nodes["node-2"].kill()
		c.advance(680)
		c.nodes["node-2"].start()
		c.advance(900)
		c.wantExported(600, 840, "kube_pod_info", "instance:node_cpu_utilisation:rate5m")
		c.wantIncomplete(600, "00000")

		c.advance(925)
		c.powerOff("node-3")
		c.advance(970)
		c.setReady("node-3", core.ConditionUnknown)
		c.advance(1370)
		c.wantIncomplete(1020, "111111") // Only the first minutes have waited for the node.
		c.wantSamples(target, 900, 0, 0)
		for second := int64(960); second <= 1320; second += 60 {
			c.wantSamples(target, second, 1, 0)
		}
		if up, _ := c.store.at(c.epoch+1320, `up{instance="node-3", job="kubelet", metrics_path="/metrics"`); !slices.Equal(slices.Collect(maps.Values(up)), []float64{0}) {
			t.Errorf("up of the kubelet is %v", up)
		}

		// The zeros end without a marker, which would hide the samples of the agent.
		c.nodes["node-3"].at = c.newAddress()
		c.nodes["node-3"].start()
		c.setReady("node-3", core.ConditionTrue)
		c.advance(1620)
		c.wantSamples(target, 1440, 0, 0)
		c.wantIncomplete(1560, "0")

		c.advance(1645)
		c.powerOff("node-3")
		c.advance(1690)
		c.setReady("node-3", core.ConditionUnknown)
		c.advance(1970)
		c.remove("node-3")
		c.advance(2520)
		c.wantSamples(target, 1920, 1, 0)
		c.wantSamples(target, 1980, 0, 1)
		c.wantIncomplete(2460, "0")
	})
}

func exportedRules(c *churn) {
	record := func(name, expr string) ruleSpec { return ruleSpec{Record: name, Expr: expr} }
	c.addRules(trustedNamespace, ruleGroup{Name: "platform", Rules: []ruleSpec{
		record("job:requests:rate2m", `sum by (job) (rate(http_requests_total[2m]))`),
		record("job:requests:increase20m", `sum by (job) (increase(http_requests_total[20m]))`),
		record("job:requests:increase30d", `sum by (job) (increase(http_requests_total[30d]))`),
		record("job:requests:share30d", `job:requests:rate2m / job:requests:increase30d`),
		record("http_request_duration_seconds_count", `vector(1)`),
	}})
	c.addRules("shop", ruleGroup{Name: "team", Rules: []ruleSpec{
		record("shop:requests:rate2m", `sum(rate(http_requests_total[2m]))`),
		record(export.Incomplete, `vector(1)`),
		{Record: "shop:elsewhere", Expr: `vector(1)`, Labels: map[string]string{"cluster": "other"}},
		record("shop:broken", `http_requests_total + on () http_requests_total`),
		record("job:requests:rate2m", `sum(increase(http_requests_total[10d]))`),
	}})
}

func (c *churn) wantOmitted(rule, why string) {
	c.t.Helper()
	if page := c.exporter().exportPage(); !like(page, `…{"what":"`+rule+`","why":"`+why+`…`) {
		c.t.Errorf("%s is not listed with %q: %s", rule, why, page)
	}
}

func TestExportOfRules(t *testing.T) {
	t.Parallel()
	t.Run("by default", func(t *testing.T) {
		t.Parallel()
		withExport(t, func(c *churn) {
			c.wantSamples(":requests:", 540, 0, 0)
			c.wantOmitted("job:requests:rate2m", "--export-rules")
			c.wantOmitted("the rules of the namespace shop", "--export-team-rules")
			// The window of five minutes begins before the history.
			c.wantSamples("instance:node_cpu_utilisation:rate5m", 240, 0, 0)
			c.wantSamples("kube_pod_info{", 240, 6, 0)
		}, exportedRules)
	})
	t.Run("all", func(t *testing.T) {
		t.Parallel()
		withExport(t, func(c *churn) {
			c.wantOmitted("job:requests:increase20m", "the history is still too short")
			c.advance(1500)
			c.wantExported(300, 1440, "shop:requests:rate2m")
			c.wantSamples(`job:requests:rate2m{job="shop/web"}`, 1440, 1, 0)
			c.wantSamples("job:requests:rate2m", 1440, 1, 0)
			c.wantSamples("job:requests:increase20m", 1140, 0, 0)
			c.wantExported(1320, 1440, "job:requests:increase20m", "container_last_seen")
			c.wantSamples("30d", 1440, 0, 0)
			c.wantSamples("http_request_duration", 1440, 0, 0)
			c.wantOmitted("job:requests:increase30d", "its window of 30d exceeds the retention")
			c.wantOmitted("job:requests:share30d", "its window of 30d")
			c.wantOmitted("http_request_duration_seconds_count", "a target has")
			c.wantOmitted(export.Incomplete+" of the namespace shop", "the export has")
			c.wantOmitted("shop:elsewhere of the namespace shop", "it has failed: a series has another value")
			c.wantOmitted("shop:broken of the namespace shop", "it has failed")
			c.wantOmitted("job:requests:rate2m of the namespace shop", "a trusted rule")
			c.wantIncomplete(420, strings.Repeat("0", 18))
		}, exportedRules, func(c *churn) { c.flags = append(c.flags, "--export-rules=all", "--export-team-rules") })
	})
}

func TestExportOfRuleWhoseSourceBegins(t *testing.T) {
	t.Parallel()
	withExport(t, func(c *churn) {
		c.wantIncomplete(420, "000")
		for _, n := range c.nodes {
			n.enableSources()
			n.restart(true)
		}
		c.advance(1260)
		c.wantIncomplete(720, "111") // The window has only some of the counter's growth.
		c.wantIncomplete(1140, "00")
	}, func(c *churn) {
		c.flags = append(c.flags, "--export-rules=all")
		rule := ruleSpec{Record: "cluster:throttled:increase5m", Expr: `sum(increase(container_cpu_cfs_throttled_periods_total[5m]))`}
		c.addRules(trustedNamespace, ruleGroup{Name: "platform", Rules: []ruleSpec{rule}})
	})
}

func TestExportKeepsPosition(t *testing.T) {
	t.Parallel()
	withExport(t, func(c *churn) {
		right := c.flags
		c.flags = append(slices.Clone(right), "--remote-write-url=http://mistyped/")
		c.store.down.Store(true)
		c.restartAggregators()
		c.advance(900)
		_, version, _ := c.exported.Load(t.Context())
		if err := c.exported.Save(t.Context(), nil, version); err != nil { // The ConfigMap is created anew.
			t.Fatal(err)
		}
		c.advance(1000)
		c.flags = right
		c.store.down.Store(false)
		c.restartAggregators()
		c.advance(1500)
		c.wantExported(540, 1440, "instance:node_cpu_utilisation:rate5m")
	}, func(c *churn) { c.flags = append(c.flags, "--remote-write-initial-backfill=1m") })
}
