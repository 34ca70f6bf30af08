package simulated

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// wantRules checks the rules of all aggregators. A value is the health and any state, and then a part of
// the rule's error or warning. Without such a part, it must have neither.
func (c *churn) wantRules(want map[string]string) {
	c.t.Helper()
	for _, a := range c.all {
		got := map[string][2]string{}
		for _, r := range a.loadedRules() {
			got[r.Name] = [2]string{string(r.Health), r.LastError + r.Warning}
			if r.AlertingRule != nil {
				got[r.Name] = [2]string{fmt.Sprint(r.Health, " ", r.State), r.LastError + r.Warning}
			}
		}
		for name, text := range want {
			state, part, _ := strings.Cut(text, ": ")
			note := got[name][1]
			if got[name][0] != state || !strings.Contains(note, part) || part == "" && note != "" {
				c.t.Errorf("at %d s, %s is %q, want %q", c.second(), name, got[name], text)
			}
		}
	}
}

func TestRulesAreEvaluatedOrSayWhyNot(t *testing.T) {
	t.Parallel()
	prepare := func(c *churn) {
		c.monitor(trustedNamespace, "ingress", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
		c.addRules("shop", ruleGroup{Name: "team", Rules: []ruleSpec{
			{Alert: "Exported", Expr: `absent(ingress_requests{exported_namespace="shop"})`},
			{Alert: "OfTrustedTarget", Expr: `ingress_requests > 0`},
			{Alert: "OfTrustedJob", Expr: `absent(up{job="monitoring/ingress"})`},
			{Alert: "OfControlPlane", Expr: `absent(up{job="coredns"})`},
			{Alert: "OwnExported", Expr: `reconciles{exported_namespace="shop"} > 0`},
			{Alert: "OfOtherTeam", Expr: `up{job="bank/db"} == 0`},
			{Alert: "OwnAbsent", Expr: `absent(queue)`},
			{Alert: "OtherValue", Expr: `queue{kind="tls"} > 0`},
			{Record: "team:queue", Expr: "sum(queue)"},
			{Record: "team:up", Expr: `max(up) or vector(0)`},
		}})
		c.addRules("blog", ruleGroup{Name: "broken", Rules: []ruleSpec{
			{Record: "reconciles", Expr: "sum(reconciles)"},
			{Alert: "AbsentInOtherTeam", Expr: "absent(model:requests)"},
			{Alert: "OwnPatternAbsent", Expr: `absent(model:requests{job=~"blog.*"})`},
			{Alert: "JobOfOtherTeam", Expr: `absent(up{job="shop/web"})`},
			{Alert: "RecordedByOtherTeam", Expr: "absent(team:queue)"},
			{Alert: "OwnJobAbsent", Expr: `absent(model:requests{job="blog/web"})`},
			{Alert: "OwnNamespaceAbsent", Expr: `absent(model:requests{namespace="blog"})`},
			{Alert: "GuessOfJob", Expr: `up{job=~"s.*"} == 0`},
			{Record: "blog:ambiguous", Expr: `vector(1) * on () (vector(1) or label_replace(vector(1), "a", "b", "", ""))`},
			{Record: "blog:broken", Expr: "blog:broken"},
			{Record: "blog:uncollected", Expr: "sum(container_cpu_cfs_periods_total)"},
		}})
		c.addRules(trustedNamespace, ruleGroup{Name: "trusted", Rules: []ruleSpec{
			{Alert: "ModelDown", Expr: "absent(model:requests)"},
			{Alert: "DNSDown", Expr: `absent(up{job="coredns"})`},
			{Alert: "EitherMetric", Expr: "ingress_requests > 0 or never:served > 0"},
			{Alert: "BesideBlog", Expr: "(team:queue or blog:broken) unless blog:uncollected"},
			{Alert: "OfAmbiguous", Expr: "blog:ambiguous"},
			{Alert: "OfTeam", Expr: "team:queue > 0"},
			{Alert: "LastWeek", Expr: "ingress_requests unless ingress_requests offset 1w"},
		}})
	}
	withScraping(t, func(c *churn) {
		c.deploy("node-1", trustedNamespace, "ingress").serves(func(time.Duration) string {
			return "ingress_requests{namespace=\"shop\"} 4\nqueue{kind=\"tls\"} 1\n"
		})
		web := c.deploy("node-2", "shop", "web")
		web.serves(func(time.Duration) string { return "queue 10\nmodel:requests 1\nreconciles{namespace=\"shop\"} 7\n" })
		c.advance(400)
		const hidden = "err inactive: alerts.trustedNamespaces"
		c.wantRules(map[string]string{
			"Exported": hidden, "OfTrustedTarget": hidden, "OfControlPlane": hidden, "OfTrustedJob": hidden,
			"OwnExported": "ok firing", "OwnAbsent": "ok inactive", "OtherValue": "ok inactive: the metric has no label kind",
			"ModelDown": "ok inactive", "DNSDown": "ok firing: the job coredns", "EitherMetric": "ok firing: never:served",
			"OfAmbiguous": "ok inactive: blog:ambiguous in blog", "blog:ambiguous": "err: many-to-many", "team:queue": "ok",
			"AbsentInOtherTeam": hidden, "JobOfOtherTeam": hidden, "RecordedByOtherTeam": hidden,
			"OwnJobAbsent": "ok firing: no recent series", "OwnNamespaceAbsent": "ok firing: no target has reported",
			"OwnPatternAbsent": "ok firing: alerts.trustedNamespaces", "GuessOfJob": "ok inactive: alerts.trustedNamespaces",
			"OfTeam": "ok firing", "LastWeek": "ok firing: --retention",
			"BesideBlog": "ok firing: 1 namespace fail", "OfOtherTeam": "ok inactive: alerts.trustedNamespaces",
		})
		c.wantResponse(http.StatusOK, "may be false, because the rule reads 1w", "/api/v1/alerts")
		c.wantResponse(http.StatusOK, `"7"]`, "/api/v1/query", "query", "count_over_time(team:up[1h])")
		c.wantResponse(http.StatusOK, "within the retention; a rule that reads those of another namespace", "/api/v1/alerts")
		c.wantValue(`sum(reconciles{job="shop/web"})`, 400, "7")
		c.wantResponse(http.StatusOK, "may be missing (blog)", "/api/v1/query", "query", "reconciles")

		c.undeploy(web)
		c.wait(22 * time.Minute)
		c.wantRules(map[string]string{"JobOfOtherTeam": "ok firing: no recent series"})
		c.restartAggregators()
		c.wait(2 * time.Minute)
		c.wantRules(map[string]string{
			"Exported": hidden, "OwnAbsent": "ok firing", "OfTeam": "ok inactive",
			"BesideBlog": "ok inactive: 1 namespace fail", "ModelDown": "ok firing: no target has reported",
		})
	}, prepare)
}
