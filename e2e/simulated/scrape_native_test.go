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
		bare    = `histogram_quantile(0.5, sum by (le) (rate(size_bytes_bucket[2m])))`
		whyNaN  = "only the bucket +Inf"
		why     = "Rollcall has no native histograms"
	)
	prepare := func(c *churn) {
		c.monitor("shop", "web", `{"scrapeNativeHistograms": true, "podMetricsEndpoints": [{"port": "http"}]}`)
		c.addRules("shop", ruleGroup{Name: "shop", Rules: []ruleSpec{
			{Alert: "Native", Expr: native + " > 0"},
			{Alert: "Either", Expr: "(" + native + " or " + classic + ") > 0"},
			{Alert: "Bare", Expr: bare + " > 0 and on () size_bytes_bucket"},
			{Record: "job:size:median", Expr: bare},
			{Alert: "BareRecorded", Expr: "job:size:median > 0"},
			{Record: "job:latency:sum", Expr: `sum(latency_seconds)`},
			{Alert: "Recorded", Expr: `histogram_quantile(0.5, job:latency:sum) > 0`},
		}})
		c.addRules(trustedNamespace, ruleGroup{Name: "platform", Rules: []ruleSpec{
			{Alert: "OfUp", Expr: `histogram_quantile(0.5, latency_seconds_bucket and on (pod) up{namespace="shop"}) > 0`},
			{Alert: "OfTenant", Expr: `absent(histogram_count(latency_seconds))`},
		}})
		c.addRules("blog", ruleGroup{Name: "blog", Rules: []ruleSpec{{Alert: "OfOtherTeam", Expr: `histogram_count(latency_seconds{job="blog/web"}) > 0`}}})
	}
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "a").serves(func(time.Duration) string {
			return "# TYPE latency_seconds histogram\nlatency_seconds_bucket{le=\"2\"} 4\nlatency_seconds_bucket{le=\"+Inf\"} 4\n" +
				"up_bucket 1\nsize_bytes_bucket{le=\"+Inf\"} 4\n"
		})
		c.advance(400)
		c.wantValue(classic, 390, "1")
		c.wantValue(native+" or "+classic, 390, "1")
		c.wantResponse(http.StatusOK, why, instantPath, "query", native)
		c.wantResponse(http.StatusServiceUnavailable, why, strictInstantPath, "query", native)
		c.wantResponse(http.StatusOK, whyNaN, instantPath, "query", bare)
		c.wantResponse(http.StatusOK, whyNaN, instantPath, "query", `histogram_quantile(0.5, size_bytes_bucket)`)
		for _, query := range []string{
			`sum by (le) (size_bytes_bucket)`,
			`histogram_quantile(0.5, latency_seconds_bucket{le="2.0"} or latency_seconds_bucket{le="+Inf"})`,
			native + " or " + classic,
			`up{namespace="shop"}`,
			`histogram_quantile(0.5, latency_seconds_bucket and on (pod) up{namespace="shop"})`,
			`latency_seconds or histogram_count(other_seconds)`,
			`histogram_count(latency_seconds{namespace="blog"})`,
		} {
			if _, warnings := dataOf[any](c.all[0], instantPath, url.Values{"query": {query}}); len(warnings) > 0 {
				t.Errorf("%s has the warnings %q", query, warnings)
			}
		}
		c.wantRules(map[string]string{
			"Native":       "err inactive: " + why,
			"Recorded":     "err inactive: " + why,
			"Bare":         "ok inactive: " + whyNaN,
			"BareRecorded": "ok inactive: " + whyNaN,
			"OfUp":         "ok firing: ",
			"OfTenant":     "ok firing: no target has reported latency_seconds",
			"Either":       "ok firing: no target has reported latency_seconds",
			"OfOtherTeam":  "err inactive: needs latency_seconds (no target has reported it",
		})
	}, prepare)
}
