package simulated

import (
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// errorRatio returns the share of a namespace's requests that have failed in a window.
func errorRatio(namespace, window string) string {
	const text = `sum(rate(orders_total{job="%[1]s/web", code=~"(5..|429)"}[%[2]s])) / sum(rate(orders_total{job="%[1]s/web"}[%[2]s]))`
	return fmt.Sprintf(text, namespace, window)
}

// slothRules returns an SLO of 99 % with the structure that Sloth generates.
func slothRules(namespace, name string) []ruleGroup {
	id := namespace + "-" + name
	own := map[string]string{"sloth_id": id, "sloth_service": namespace, "sloth_slo": name, "owner": "team-" + namespace, "tier": "1"}
	selector := fmt.Sprintf("{sloth_id=%q, sloth_service=%q, sloth_slo=%q}", id, namespace, name)
	record := func(name, expr string) ruleSpec {
		return ruleSpec{Record: name, Expr: strings.ReplaceAll(expr, "{}", selector)}
	}
	const ratio = "slo:sli_error:ratio_rate"

	ratios := ruleGroup{Name: "ratios-of-" + id, Labels: own}
	for _, window := range []string{"5m", "30m", "1h", "2h", "6h", "1d", "3d", "30d"} {
		r := record(ratio+window, errorRatio(namespace, window))
		if window == "30d" {
			r = record(ratio+window, "sum_over_time("+ratio+"5m{}[30d]) / ignoring (sloth_window) count_over_time("+ratio+"5m{}[30d])")
		}
		r.Labels = map[string]string{"sloth_window": window}
		ratios.Rules = append(ratios.Rules, r)
	}
	const perBudget = "{} / on (sloth_id, sloth_service, sloth_slo) group_left slo:error_budget:ratio{}"
	budgets := ruleGroup{Name: "budgets-of-" + id, Labels: own, Rules: []ruleSpec{
		record("sloth_slo_info", "vector(1)"),
		record("slo:time_period:days", "vector(30)"),
		record("slo:objective:ratio", "vector(0.99)"),
		record("slo:error_budget:ratio", "vector(1 - 0.99)"),
		record("slo:current_burn_rate:ratio", ratio+"5m"+perBudget),
		record("slo:period_burn_rate:ratio", ratio+"30d"+perBudget),
		record("slo:period_error_budget_remaining:ratio", "1 - slo:period_burn_rate:ratio{}"),
	}}
	burns := func(factor float64, short, long string) string {
		const one = "max without (sloth_window) (" + ratio + "%s%s > %v * 0.01)"
		return "(" + fmt.Sprintf(one, short, selector, factor) + " and " + fmt.Sprintf(one, long, selector, factor) + ")"
	}
	alerts := ruleGroup{Name: "alerts-of-" + id, Rules: []ruleSpec{
		{Alert: "FastBurn", Expr: burns(14.4, "5m", "1h") + " or " + burns(6, "30m", "6h")},
		{Alert: "SlowBurn", Expr: burns(3, "2h", "1d") + " or " + burns(1, "6h", "3d")},
	}}
	return []ruleGroup{ratios, budgets, alerts}
}

// pyrraRules returns an SLO of 99 % with the structure that Pyrra generates.
func pyrraRules(namespace, name string) []ruleGroup {
	id := namespace + "-" + name
	job := fmt.Sprintf(`job="%s/web"`, namespace)
	own := fmt.Sprintf("%s, slo=%q", job, id)
	g := ruleGroup{Name: "objective-" + id, Labels: map[string]string{"job": namespace + "/web", "slo": id}, Rules: []ruleSpec{
		{Record: "orders:increase4w", Expr: "sum by (code) (increase(orders_total{" + job + "}[4w]))"},
		{Record: "pyrra_objective", Expr: "0.99"},
		{Record: "pyrra_availability", Expr: `1 - sum(orders:increase4w{code=~"5..", ` + own + "} or vector(0)) / sum(orders:increase4w{" + own + "})"},
		{Alert: "NoOrders", Expr: "absent(orders_total{" + job + "}) == 1", For: "5m"},
	}}
	for _, window := range []string{"5m", "30m", "1h", "2h", "6h", "1d", "4d"} {
		g.Rules = append(g.Rules, ruleSpec{Record: "orders:burnrate" + window, Expr: errorRatio(namespace, window)})
	}
	for _, a := range []struct{ short, long, factor, wait string }{
		{"5m", "1h", "14", "2m"}, {"30m", "6h", "7", "15m"}, {"2h", "1d", "2", "1h"}, {"6h", "4d", "1", "3h"},
	} {
		exceeds := "{" + own + "} > " + a.factor + " * (1 - 0.99)"
		expr := "orders:burnrate" + a.short + exceeds + " and orders:burnrate" + a.long + exceeds
		g.Rules = append(g.Rules, ruleSpec{Alert: "BudgetBurn", Expr: expr, For: a.wait, Labels: map[string]string{"short": a.short}})
	}
	return []ruleGroup{g}
}

// Ten teams have 50 SLOs each. All rules load and work, and one query lists all budgets.
func TestFiveHundredSLOs_Slow(t *testing.T) {
	testenv.Slow(t, "evaluates 8500 rules")
	t.Parallel()
	const teams, each = 10, 50
	team := func(i int) string { return fmt.Sprint("team-", i) }
	withScraping(t, func(c *churn) {
		c.all[1].close()
		c.all = c.all[:1]
		for i := range teams {
			c.deploy(fmt.Sprint("node-", 1+i%3), team(i), "web").serves(func(age time.Duration) string {
				return fmt.Sprintf("orders_total{code=\"200\"} %v\norders_total{code=\"500\"} %v\n", 98*age.Seconds(), 2*age.Seconds())
			})
		}
		c.advance(220)
		firing := 0
		for _, r := range c.all[0].loadedRules() {
			if r.Health != alert.OK {
				c.t.Fatalf("%s is %s: %s", r.Name, r.Health, r.LastError)
			}
			if r.AlertingRule != nil && r.State == alert.Firing {
				firing++
			}
		}
		if firing != teams*each+1 {
			c.t.Errorf("%d rules fire, want one for each SLO and the trusted one", firing)
		}
		budgets, warnings := c.vectorAt("slo:period_error_budget_remaining:ratio", c.second())
		if len(budgets) != teams*each || len(warnings) > 0 {
			c.t.Fatalf("got %d budgets, with the warnings %q", len(budgets), warnings)
		}
		for _, b := range budgets {
			if math.Abs(float64(b.Value)+1) > 1e-6 {
				c.t.Fatalf("got %v, want -1", b)
			}
		}
		ids, warnings := dataOf[[]string](c.all[0], "/api/v1/label/sloth_id/values", url.Values{"match[]": {"sloth_slo_info"}, "start": {c.at(100)}})
		if len(ids) != teams*each || !slices.Contains(ids, "team-9-slo-49") || len(warnings) > 0 {
			c.t.Errorf("got %d SLOs, with the warnings %q", len(ids), warnings)
		}
	}, func(c *churn) {
		for i := range teams {
			c.monitor(team(i), "web", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
			for n := range each {
				c.addRules(team(i), slothRules(team(i), fmt.Sprint("slo-", n))...)
			}
		}
		spent := ruleSpec{Alert: "BudgetsSpent", Expr: "count(slo:period_error_budget_remaining:ratio < 0) == 500"}
		c.addRules(trustedNamespace, ruleGroup{Name: "all", Rules: []ruleSpec{spent}})
	})
}
