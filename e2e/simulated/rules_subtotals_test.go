package simulated

import (
	"fmt"
	"math"
	"net/url"
	"strings"
	"testing"
	"time"

	prommodel "github.com/prometheus/common/model"
	core "k8s.io/api/core/v1"
)

// wantTotals compares the totals of a range selector, which may come from the cache, with its samples. It returns their warnings.
func (c *churn) wantTotals(selector string) string {
	c.t.Helper()
	type matrix struct{ Result prommodel.Matrix }
	samples, want := dataOf[matrix](c.all[0], "/api/v1/query", url.Values{"query": {selector}, "time": {c.at(c.second())}})
	totals := map[string]float64{}
	for _, s := range samples.Result {
		highest := 0.0
		for _, v := range s.Values {
			totals["sum(sum_over_time(%s))"] += float64(v.Value)
			totals["sum(count_over_time(%s))"]++
			highest = max(highest, float64(v.Value))
		}
		totals["sum(0 * avg_over_time(%[1]s) + max_over_time(%[1]s))"] += highest
	}
	if len(totals) == 0 {
		c.t.Fatalf("%s has no samples", selector)
	}
	for format, total := range totals {
		query := fmt.Sprintf(format, selector)
		got, warnings := c.vectorAt(query, c.second())
		if len(got) != 1 || math.Abs(float64(got[0].Value)-total) > 1e-9*total || fmt.Sprint(warnings) != fmt.Sprint(want) {
			c.t.Errorf("at %d s, %s is %v with %q, want %v with %q", c.second(), query, got, warnings, total, want)
		}
	}
	return fmt.Sprint(want)
}

func TestTotalsOfRecordedSeriesAreIncremental(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		growing := func(age time.Duration) string { return fmt.Sprintln("orders_total", math.Pow(age.Seconds(), 2)) }
		c.deploy("node-1", "shop", "a").serves(growing)
		c.advance(1100)
		brief := c.deploy("node-2", "shop", "b")
		brief.serves(growing)
		c.terminate("node-1")
		c.wait(2 * time.Minute)
		c.nodes["node-1"].restart(true)
		c.wait(5 * time.Minute)
		c.undeploy(brief)
		for range 6 {
			c.wait(7 * time.Minute)
			if warnings := c.wantTotals("pod:orders:rate[30d]"); !strings.Contains(warnings, "shop/a") {
				c.t.Errorf("got the warnings %s, want the gap", warnings)
			}
			c.wantTotals("pod:orders:rate[40m]")
			c.wantTotals(`pod:orders:rate{pod="b"}[30d]`)
		}
		if warnings := c.wantTotals("pod:orders:rate[40m]"); warnings != "[]" {
			c.t.Errorf("got the warnings %s after the gap has left the window", warnings)
		}

		c.cutOff("node-1", true)
		c.setReady("node-1", core.ConditionUnknown)
		c.wait(20 * time.Minute)
		c.vectorAt("sum_over_time(pod:orders:rate[30d])", c.second())
		c.cutOff("node-1", false)
		c.setReady("node-1", core.ConditionTrue)
		c.wait(2 * time.Minute)
		c.wantTotals("pod:orders:rate[30d]")

		c.powerOff("node-1", "node-2", "node-3")
		cached, warnings := c.vectorAt(`count_over_time(pod:orders:rate[30d]) > 100`, c.second())
		if len(cached) != 1 || len(warnings) == 0 {
			c.t.Errorf("without agents, got %v with %q, want the cached spans and a warning", cached, warnings)
		}
	}, func(c *churn) {
		c.addRules("shop", ruleGroup{
			Name: "rates", Interval: prommodel.Duration(15 * time.Second), Offset: prommodel.Duration(7 * time.Second),
			Rules: []ruleSpec{{Record: "pod:orders:rate", Expr: "sum by (pod) (rate(orders_total[2m]))"}},
		})
	})
}
