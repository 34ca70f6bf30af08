package simulated

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestRulesNameMistakenSelectors(t *testing.T) {
	t.Parallel()
	prepare := func(c *churn) {
		c.monitor("blog", "web", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
		c.addRules("shop", ruleGroup{Name: "team", Rules: []ruleSpec{
			{Alert: "NoErrorsYet", Expr: `calls_total{code=~"5.."} > 0`},
			{Alert: "WrongLabel", Expr: `calls_total{status=~"5.."} > 0`},
			{Alert: "WrongValue", Expr: `calls_total{method="get"} > 0`},
			{Alert: "WrongJob", Expr: `calls_total{job="web"} > 0`},
			{Alert: "NearOtherTeam", Expr: `calls_total{secrets="a"} + calls_total{method="hiden"} + calls_total{job="blog/we"} > 0`},
		}})
		c.addRules(trustedNamespace, ruleGroup{Name: "platform", Rules: []ruleSpec{
			{Alert: "WrongNamespace", Expr: `calls_total{namespace="blogs"} > 0`},
			{Alert: "OwnMetric", Expr: `kube_pod_info{namespace="shpo"}`},
		}})
	}
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "a").serves(func(time.Duration) string { return `calls_total{code="200",method="GET"} 1` + "\n" })
		c.deploy("node-2", "blog", "b").serves(func(time.Duration) string { return `calls_total{secret="a",method="hidden",status="500"} 1` + "\n" })
		c.advance(500)
		c.wantRules(map[string]string{
			"NoErrorsYet":    "ok inactive: ",
			"WrongLabel":     `ok inactive: calls_total{status=~"5.."} matches no recent series: the metric has no label status, but has "code, method"`,
			"WrongValue":     `ok inactive: the nearest value of method is "GET"`,
			"WrongJob":       `ok inactive: the nearest is "shop/web"`,
			"NearOtherTeam":  "ok inactive: the metric has no label secrets",
			"WrongNamespace": `ok inactive: the nearest is "blog"`,
			"OwnMetric":      `ok inactive: the nearest value of namespace is "shop"`,
		})
		const rules = `{groups: [{name: g, rules: [{alert: A, expr: 'calls_total{status=~"5.."} > 0'}]}]}`
		c.wantResponse(http.StatusOK, "the metric has no label status", "/api/v1/rules/replay",
			"rules", rules, "namespace", "shop", "start", c.at(300), "end", c.at(480))
		c.wantResponse(http.StatusOK, `"knownSince":`, "/api/v1/rules/replay", "rules", rules, "start", c.at(-3600), "end", c.at(480))
		c.advance(1200) // Later checks take their steps in the rules' rounds.
		c.wantRules(map[string]string{"NoErrorsYet": "ok inactive: ", "WrongValue": `ok inactive: the nearest value of method is "GET"`})
		c.deploy("node-1", "shop", "c").serves(func(time.Duration) string { return `calls_total{code="200",method="get"} 0` + "\n" })
		c.advance(1900)
		for _, r := range c.all[0].loadedRules() {
			if r.Name == "WrongValue" && r.Warning != "" {
				t.Errorf("the selector matches by now, but has the warning %q", r.Warning)
			}
			for _, foreign := range []string{`"secret"`, "secret,", "hidden", "blog/web"} {
				if strings.Contains(r.Warning, foreign) {
					t.Errorf("the warning of %s reveals %s: %s", r.Name, foreign, r.Warning)
				}
			}
		}
	}, prepare)
}

func TestNotesOfRulesSeparateMistakesFromNewCounters(t *testing.T) {
	t.Parallel()
	prepare := func(c *churn) {
		c.monitor("blog", "web", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
		c.addRules("shop", ruleGroup{Name: "team", Rules: []ruleSpec{
			{Record: "job:calls:rate1m", Expr: "sum by (job) (rate(calls_total[1m]))"},
			{Alert: "Counter", Expr: "rate(panics_total[5m]) > 0"},
			{Alert: "Metric", Expr: "rate(call_total[5m]) > 0"},
			{Alert: "Recorded", Expr: "job:calls:rate5m > 0"},
			{Alert: "Job", Expr: `up{job="shop/wbe"} == 0`},
			{Alert: "NearOtherTeam", Expr: "secret_total > 0"},
		}})
		c.addRules(trustedNamespace, ruleGroup{Name: "platform", Rules: []ruleSpec{
			{Alert: "Unmatched", Expr: "sum by (job) (calls_total) > job:calls:rate1m"},
			{Alert: "Matched", Expr: "sum by (job) (calls_total) > ignoring (namespace) job:calls:rate1m"},
		}})
	}
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "a").serves(func(time.Duration) string { return "calls_total 1\n" })
		c.deploy("node-2", "blog", "b").serves(func(time.Duration) string { return "secrets_total 1\n" })
		c.advance(500)
		c.wantRules(map[string]string{
			"Counter":       "ok inactive: a counter may appear",
			"Metric":        `ok inactive: call_total matches no recent series: the nearest metric is "calls_total"`,
			"Recorded":      `err inactive: the nearest metric is "job:calls:rate1m"`,
			"Job":           `ok inactive: the nearest is "shop/web"`,
			"NearOtherTeam": "ok inactive: a counter may appear",
			"Unmatched":     "ok inactive: add ignoring (namespace)",
			"Matched":       "ok firing",
		})
		for _, r := range c.all[0].loadedRules() {
			if strings.Contains(r.Warning, "trustedNamespaces") || strings.Contains(r.Warning, "secrets") {
				t.Errorf("%s has the warning %s", r.Name, r.Warning)
			}
		}
		const rules = `{groups: [{name: g, rules: [{alert: A, expr: 'job:calls:rate1m > 0'}]}]}`
		for namespace, want := range map[string]string{"shop": `["the replay lacks job:calls:rate1m`, "blog": "no target has reported"} {
			c.wantResponse(http.StatusOK, want, "/api/v1/rules/replay", "rules", rules, "namespace", namespace, "start", c.at(300), "end", c.at(480))
		}
	}, prepare)
}
