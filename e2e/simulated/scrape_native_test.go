package simulated

import (
	"net/http"
	"net/url"
	"testing"
	"time"
)

func TestQueriesOfNativeHistogramsReportThem(t *testing.T) {
	t.Parallel()
	const (
		native  = `histogram_quantile(0.5, sum(latency_seconds))`
		classic = `histogram_quantile(0.5, sum by (le) (latency_seconds_bucket))`
		why     = "Rollcall has no native histograms"
	)
	prepare := func(c *churn) {
		c.monitor("shop", "web", `{"scrapeNativeHistograms": true, "podMetricsEndpoints": [{"port": "http"}]}`)
		c.addRules("shop", ruleGroup{Name: "shop", Rules: []ruleSpec{
			{Alert: "Native", Expr: native + " > 0"},
			{Alert: "Either", Expr: "(" + native + " or " + classic + ") > 0"},
		}})
		c.addRules("blog", ruleGroup{Name: "blog", Rules: []ruleSpec{{Alert: "OfOtherTeam", Expr: `histogram_count(latency_seconds{job="blog/web"}) > 0`}}})
	}
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "a").serves(func(time.Duration) string {
			return "# TYPE latency_seconds histogram\nlatency_seconds_bucket{le=\"2\"} 4\nlatency_seconds_bucket{le=\"+Inf\"} 4\n"
		})
		c.advance(400)
		c.wantValue(classic, 390, "1")
		c.wantValue(native+" or "+classic, 390, "1")
		c.wantResponse(http.StatusOK, why, instantPath, "query", native)
		c.wantResponse(http.StatusOK, why, instantPath, "query", `sum(rate(latency_seconds[2m]))`)
		c.wantResponse(http.StatusServiceUnavailable, why, strictInstantPath, "query", native)
		if _, warnings := dataOf[any](c.all[0], instantPath, url.Values{"query": {native + " or " + classic}}); len(warnings) > 0 {
			t.Errorf("a query of both forms has the warnings %q", warnings)
		}
		c.wantRules(map[string]string{
			"Native":      "err inactive: " + why,
			"Either":      "ok firing: no target has reported latency_seconds",
			"OfOtherTeam": "ok inactive: no target has reported latency_seconds",
		})
	}, prepare)
}
