package simulated

import (
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"
)

func TestQueryThatReachesBeforeTheHistory(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		c.advance(900)
		begins := time.Unix(c.epoch, 0).UTC().Format(time.RFC3339)
		info := []string{"PromQL info: the query reaches before the history, which begins at " + begins + "; earlier data may be missing"}
		want := func(early bool, path, query string) {
			t.Helper()
			w := c.all[0].get(path + "&query=" + url.QueryEscape(query))
			var got struct{ Infos []string }
			err := json.Unmarshal(w.Body.Bytes(), &got)
			var infos []string
			if early {
				infos = info
			}
			if err != nil || w.Code != http.StatusOK || !slices.Equal(got.Infos, infos) {
				t.Errorf("%s of %s: %d %.2000s; want the info: %t", path, query, w.Code, w.Body, early)
			}
		}
		const memory, rule = "node_memory_working_set_bytes", "node_namespace_pod_container:container_cpu_usage_seconds_total:sum_irate"
		instant := func(second int64) string { return strictInstantPath + "?time=" + c.at(second) }
		for query, early := range map[string]bool{
			memory:                     false,
			memory + " offset 10m":     false,
			memory + " offset 1h":      true,
			memory + " @ " + c.at(-60): true,
			"sum(avg_over_time(" + memory + "[10m]))":     false,
			"sum(avg_over_time(" + memory + "[1h]))":      true,
			"max_over_time(sum(" + memory + ")[2w:1m])":   true,
			"max_over_time(sum(" + memory + ")[10m:1m])":  false,
			"max_over_time(node_load1[1h])":               true,
			"max_over_time(kube_node_info[1h])":           true,
			"max_over_time(vector(1)[1h:])":               false,
			memory + " offset 1h or node_load1 offset 2h": true,
		} {
			want(early, instant(870), query)
		}
		for _, query := range []string{memory, "kubelet_node_name"} { // Only the lookback reaches that far.
			want(false, instant(40), query)
		}
		for _, query := range []string{rule, "sum(" + rule + ")"} {
			want(true, instant(200), query)
			want(false, instant(870), query)
		}
		for _, route := range []string{"node", "node/node-1", "pod", "namespace", "top/pods", "workload", "event"} {
			path := "/api/v1/" + route
			c.wantResponse(http.StatusServiceUnavailable, "ends before the history", path, "partial", "deny", "end", c.at(-3600))
			c.wantResponse(http.StatusOK, `"coverage"`, path, "end", c.at(-3600))
		}
		c.wantResponse(http.StatusOK, `"node-1"`, "/api/v1/node", "partial", "deny", "start", c.at(-3600), "end", c.at(60))
		c.wantResponse(http.StatusNotFound, "port 9812", "/metrics")
		c.wantResponse(http.StatusNotFound, "kubectl get --raw", "/apis/metrics.k8s.io/v1beta1/nodes")
		for range 2 { // The second result comes from the cache.
			want(true, strictRangePath+"?step=60&start="+c.at(-600)+"&end="+c.at(300), "sum("+memory+")")
			want(false, strictRangePath+"?step=60&start="+c.at(0)+"&end="+c.at(300), "sum("+memory+")")
		}
	})
}

func TestLabelValuesOfYoungClusterAreComplete(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "a").serves(func(time.Duration) string { return `calls_total{account="first"} 1` + "\n" })
		c.advance(300)
		const path = "/strict/api/v1/label/account/values"
		c.wantResponse(http.StatusOK, `["first"]}`, path)
		c.wantResponse(http.StatusOK, `["first"]}`, path, "start", c.at(-3300), "end", c.at(290))
		c.wantResponse(http.StatusOK, `"result":[]`, strictInstantPath, "query", "rollcall_aggregator_cut_off", "time", c.at(-3300))
	}, func(c *churn) {
		c.addRules("shop", ruleGroup{Name: "team", Rules: []ruleSpec{{Alert: "Calls", Expr: "calls_total"}}})
	})
}
