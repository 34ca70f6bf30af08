package alerts

import (
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/expression"
)

func TestEachBuiltinAlertHasAChart(t *testing.T) {
	rules := 0
	for _, g := range slices.Concat(rule.Builtin(), rule.BuiltinOfScraping()) {
		for _, r := range g.Rules {
			rules++
			chart := ChartOf(g.Origin, r.Alert, r.Expr)
			if chart.Title == "" {
				t.Errorf("%s has no chart", r.Alert)
			}
			for _, matchers := range []string{"", `namespace="shop"`} {
				if _, err := expression.Parse(strings.ReplaceAll(chart.Query, ObjectPlaceholder, matchers)); err != nil {
					t.Errorf("%s: %v", r.Alert, err)
				}
			}
		}
	}
	if got := len(builtinCharts()); got != rules {
		t.Errorf("there are %d charts for %d rules", got, rules)
	}
}

func TestChartOfAnotherRule(t *testing.T) {
	for expr, want := range map[string]string{
		"rate(errors[5m]) > 0.5": "rate(errors[5m])",
		"a > b":                  "a > b",
		"a > 1 and b":            "a > 1 and b",
		"a < +Inf":               "a < +Inf",
		"a >":                    "a >",
	} {
		got := ChartOf("rules.yaml", "NodeNotReady", expr)
		if got.Query != want || (got.Threshold != nil) != (want != expr) {
			t.Errorf("%s: got %+v, want %s", expr, got, want)
		}
	}
}
