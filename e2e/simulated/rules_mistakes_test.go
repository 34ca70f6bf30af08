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
		for _, r := range c.all[0].loadedRules() {
			for _, foreign := range []string{`"secret"`, "secret,", "hidden", "blog/web"} {
				if strings.Contains(r.Warning, foreign) {
					t.Errorf("the warning of %s reveals %s: %s", r.Name, foreign, r.Warning)
				}
			}
		}
	}, prepare)
}
