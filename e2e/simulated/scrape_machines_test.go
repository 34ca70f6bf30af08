package simulated

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// addMachine starts node_exporter outside the cluster. It has a load of 6, and almost no available memory.
func (c *churn) addMachine(job string) (instance string, fail func()) {
	vm := c.startExporter()
	vm.serves(func(age time.Duration) string {
		const gauges = "node_load1 6\nnode_uname_info 1\nnode_memory_MemAvailable_bytes 1\nnode_memory_MemTotal_bytes 1000\n"
		return gauges + fmt.Sprintf("node_cpu_seconds_total{mode=\"idle\"} %v\n", 1000+age.Seconds())
	})
	instance = vm.address.String()
	spec := `{"jobName": ` + strconv.Quote(job) + `, "staticConfigs": [{"targets": [` + strconv.Quote(instance) + `]}]}`
	c.setMonitor(&monitor.Object{Kind: monitor.ScrapeConfig, Namespace: trustedNamespace, Name: "vms", Spec: spec})
	return instance, func() { vm.serves(func(time.Duration) string { return "not metrics" }) }
}

// readLoads gives each node a load of 2.
func readLoads(c *churn) {
	for _, n := range c.nodes {
		n.sources = []collect.Source{source{n, labelled.Proc}}
		n.restart(true)
	}
}

// evaluating returns a preparation that adds a group with some rules.
func evaluating(t *testing.T, rules string) func(*churn) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "rules.yaml")
	if err := os.WriteFile(path, []byte(`groups: [{name: own, interval: 15s, rules: [`+rules+`]}]`), 0o600); err != nil {
		t.Fatal(err)
	}
	return func(c *churn) { c.flags = append(c.flags, "--alerts", "--alert-rules="+path) }
}

func TestSelectorsMatchMachines(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.advance(200)
		c.wantValue(`sum(node_load1)`, 190, "6")
		c.wantResponse(http.StatusOK, "without a port", "/api/v1/rules")
		instance, fail := c.addMachine("vms")
		c.advance(900)
		for query, want := range map[string]string{
			`count(node_load1{job=~"vms|node-exporter"})`:                 "4",
			`count(node_load1{job="node-exporter"})`:                      "3",
			`node_load1{job=~"vm.*"}`:                                     "6",
			`node_load1{job!="node-exporter"}`:                            "6",
			`node_load1{instance="` + instance + `"}`:                     "6",
			`sum(node_load1)`:                                             "12",
			`sum(node_load1 offset 1m)`:                                   "12",
			`sum(node_load1 * 1)`:                                         "12",
			`avg(node_load1)`:                                             "3",
			`max(node_load1) > 5`:                                         "6",
			`node_load1 > 5`:                                              "6",
			`topk(1, node_load1)`:                                         "6",
			`count(node_uname_info{job=~"vm.*"})`:                         "1",
			`min(node_memory_MemAvailable_bytes)`:                         "1",
			`count(sum by (instance) (rate(node_cpu_seconds_total[2m])))`: "4",
			`count(ALERTS{alertname="Loaded", alertstate="firing"})`:      "1",
			`ALERTS{alertname=~"Node.*", node=""}`:                        "",
			`:node_memory_MemAvailable_bytes:sum unless sum(node_memory_MemAvailable_bytes{job="node-exporter"})`: "",
			`:node_memory_MemAvailable_bytes:sum != sum(node_memory_MemAvailable_bytes{job="node-exporter"})`:     "",
		} {
			c.wantValue(query, 850, want)
		}
		c.wantResponse(http.StatusOK, `"vms"`, "/api/v1/label/job/values", "match[]", "node_uname_info")
		for range 3 { // The later results come from the cache.
			want := fmt.Sprintf(`[[%s,"6"],[%s,"12"],[%s,"12"]]`, c.at(150), c.at(300), c.at(450))
			c.wantResponse(http.StatusOK, want, strictRangePath, "query", `sum(node_load1)`, "start", c.at(150), "end", c.at(450), "step", "150")
		}

		fail()
		c.wait(time.Minute)
		c.flags = append(c.flags, "--promql-max-samples=60") // Only the nodes can compute the last query.
		c.restartAggregators()
		c.wantResponse(http.StatusOK, `,"12"]`, instantPath, "query", `sum(node_load1)`, "time", c.at(850))
		c.wait(2 * time.Minute)
		c.wantValue(`sum(node_load1)`, 850, "12")
		c.wantValue(`count(sum by (instance) (rate(node_cpu_seconds_total[10m])))`, 850, "4")
	}, readLoads, evaluating(t, `{alert: Loaded, expr: 'node_load1{instance=~".+:.+"} > 5'}`))
}

func TestFailoverOfMachines(t *testing.T) {
	t.Parallel()
	const rules = `{alert: Slow, expr: "rate(db_queries_total[90s]) < 1.9 and db_queries_total > 1400"},
		{alert: Steady, expr: "rate(db_queries_total[90s]) < 3"}`
	withDatabases(t, func(r *remote) {
		r.wantValue(`sum(node_load1)`, r.second(), "18")
		r.powerOff("node-2")
		r.wait(5 * time.Minute)
		r.wantValue(`count(count_over_time(ALERTS{alertname="Slow"}[5m]))`, r.second(), "")
		r.wantValue(`count(ALERTS{alertname="Steady", alertstate="firing"})`, r.second(), "12")
		r.wantValue(`sum(node_load1{job=~"d.*"})`, r.second(), "12")
	}, readLoads, evaluating(t, rules))
}
