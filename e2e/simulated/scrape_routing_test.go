package simulated

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

// wantRouted checks the complete result of a query, and the agents that receive it.
func (c *churn) wantRouted(query string, want float64, wantAgents string) {
	c.t.Helper()
	requests := c.requestsDuring(func() {
		if got, warnings := c.vectorAt(query, c.second()); len(got) != 1 || float64(got[0].Value) != want || len(warnings) > 0 {
			c.t.Errorf("at %d s, %s is %v with %q, want %v", c.second(), query, got, warnings, want)
		}
	})
	if got := strings.Join(slices.Sorted(maps.Keys(requests)), " "); got != wantAgents {
		c.t.Errorf("at %d s, %s went to %q, want %q", c.second(), query, got, wantAgents)
	}
}

func TestQueryOfPodsGoesOnlyToTheNodesOfTheirWorkloads(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "web-0")
		c.deploy("node-1", "shop", "web-1")
		c.deploy("node-2", "shop", "cart-0")
		c.deploy("node-2", "shop", "cart-1")
		c.wait(7 * time.Minute)
		c.wantRouted(`count(http_requests_total{pod="web-1"})`, 1, "node-1")
		c.wantRouted(`count(http_requests_total{pod=~"cart-0|cart-1"})`, 2, "node-2")
		c.wantRouted(`count(http_requests_total{pod!~"cart-0|cart-2"})`, 3, "node-1 node-2")
		c.wantRouted(`count(http_requests_total{pod=~"cart-0|w.*"})`, 3, "node-1 node-2")
	})
}

func TestQueryGoesOnlyToTheNodesOfItsTargets(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		const current, past = "count(http_requests_total)", "count(last_over_time(http_requests_total[25m]))"
		first := c.deploy("node-1", "shop", "web-0")
		c.wait(10 * time.Minute)
		c.wantRouted(current, 1, "node-1")
		c.undeploy(first)
		c.deploy("node-2", "shop", "web-1")
		c.wait(40 * time.Second)
		c.wantRouted(current, 1, "node-1 node-2")

		c.wait(18 * time.Minute)
		c.wantRouted(current, 1, "node-2")
		c.wantRouted(past, 2, "node-1 node-2 node-3")
		c.wantRouted(past, 2, "node-1 node-2")
		c.deploy("node-3", "shop", "web-2")
		c.wait(40 * time.Second)
		c.wantRouted(past, 3, "node-1 node-2 node-3")
		c.wait(10 * time.Minute)
		c.wantRouted(past, 2, "node-2 node-3")

		c.log("a survey finds the nodes of rules", "")
		var rules []promql.Query
		for _, namespace := range []string{"", "shop", "idle"} {
			rules = append(rules, promql.Query{Text: "count(http_request_duration_seconds_count offset 35m)", Time: time.Now(), Namespace: namespace})
		}
		results, _ := c.wantBatch(rules)
		if got := describeResult(results[1].Result, results[1].Err); !strings.Contains(got, "=> 1 @") {
			c.t.Errorf("got %s, want the first pod", got)
		}
		rules[2].Time = time.Now().Add(5 * time.Minute)
		if _, requests := c.wantBatch(rules[2:]); len(requests) > 0 {
			c.t.Errorf("the rule of a namespace without targets has sent %q", requests)
		}

		c.log("a new aggregator surveys the pods before its start", "")
		brief := c.deploy("node-2", "brief", "job")
		c.wait(time.Minute)
		c.undeploy(brief)
		c.wait(5 * time.Minute)
		c.restartAggregators()
		c.wait(time.Minute)
		ofPods := []promql.Query{{Text: "count(last_over_time(kube_pod_info[15m]))", Time: time.Now(), Namespace: "brief"}}
		evaluate := func() { results = c.all[0].app.Evaluator().Batch(c.t.Context(), ofPods) }
		evaluate()
		requests := c.requestsDuring(evaluate)
		if got := describeResult(results[0].Result, results[0].Err); !strings.Contains(got, "=> 1 @") || len(requests) != 1 {
			c.t.Errorf("got %s from %q, want one pod from node-2", got, requests)
		}
	})
}
