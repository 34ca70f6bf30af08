package alert

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
)

// No recording rule may have the name of one of Rollcall's metrics, so none can feed a built-in alert.
func TestBuiltinAlertsLackNoMetric(t *testing.T) {
	for _, g := range slices.Concat(rule.Builtin(), rule.BuiltinOfScraping()) {
		for _, r := range g.Rules {
			if n := needsOf(r, &g, nil); n.err != nil || len(n.unknown)+len(n.scrapable) > 0 {
				t.Errorf("%s lacks the metrics %v and %v, or has the error %v", r.Alert, n.unknown, n.scrapable, n.err)
			}
			if report := reach.Check(t.Context(), r.Expr, reach.Scope{Scrapes: strings.HasPrefix(r.Alert, "Scrape")}); len(report.Lacks) > 0 {
				t.Errorf("%s can never see %v", r.Alert, report.Lacks)
			}
		}
	}
}

// A realReach checks selectors against the real catalog.
type realReach struct{ Evaluator }

func (realReach) Unreachable(ctx context.Context, text string, scope reach.Scope) reach.Report {
	return reach.Check(ctx, text, scope)
}

func TestRulesWithUnreachableSeries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rules := &fixedRules{groups: []rule.Group{
			{Name: "file", Rules: []rule.Rule{{Alert: "Partial", Expr: `kube_job_failed or up{service="secret"}`}}},
			{Name: "tenant", Namespace: "shop", Rules: []rule.Rule{{Alert: "NoKubelet", Expr: "absent(up)"}}},
		}}
		in := new(inbox)
		m, _ := start(t, Config{}, Env{Rules: rules, Evaluator: realReach{constant("namespace=shop")}}, in)
		after(1)
		in.expect(t, "Partial 0-")
		groups := m.Groups(nil)
		if r := groups[0].Rules[0]; r.Health != OK || !strings.Contains(r.Warnings(), `without up{service="secret"}`) {
			t.Errorf("a rule with another arm is %s, with the warning %q", r.Health, r.Warnings())
		}
		if r := groups[1].Rules[0]; r.Health != Unavailable || !strings.Contains(r.Error, "alerts.trustedNamespaces") {
			t.Errorf("a tenant's rule about nodes is %s, with the error %q", r.Health, r.Error)
		}
		ofTenant := m.Groups(func(namespace string) bool { return namespace == "shop" })
		for _, g := range ofTenant {
			if got := g.Rules[0].PartialState; got != (g.Namespace == "") {
				t.Errorf("the group %s of the namespace %q has a partial state: %t", g.Name, g.Namespace, got)
			}
		}
		if warning := ofTenant[0].Rules[0].Warnings(); warning != "" {
			t.Errorf("a tenant sees the warning %q of a file's rule", warning)
		}
	})
}

func TestAlertOutlastsASourceThatFailsToLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rules, in := rulesOf(rule.Rule{Alert: "A", Expr: "up"}), new(inbox)
		start(t, Config{}, Env{Rules: rules, Evaluator: constant("x=y")}, in)
		after(1)
		rules.fail(rule.Error{Origin: "test"})
		after(90)
		in.expect(t, "A 0-")
		rules.fail(rule.Error{Origin: "another"})
		after(93)
		if got := in.latest(); len(got) != 1 || got[0].State != Inactive {
			t.Errorf("got %v, want the end of the alert", got)
		}
	})
}

func TestFailedRecordingHoldsOnlyItsNamespace(t *testing.T) {
	for series, want := range map[string][]string{"namespace=blog": {"A 0-"}, "namespace=shop": {"A 0-", "A 0-2"}, "x=y": {"A 0-", "A 0-17"}} {
		synctest.Test(t, func(t *testing.T) {
			evaluator := evaluatorFunc(func(q promql.Query) promql.BatchResult {
				if q.Time.Before(minute(2)) {
					return answer(lacking(1), series)
				}
				empty := answer(lacking(1))
				empty.Result.FailedRules = map[recording.ID]bool{{Namespace: "blog"}: true}
				return empty
			})
			in := new(inbox)
			start(t, Config{}, Env{Rules: rulesOf(rule.Rule{Alert: "A", Expr: "up"}), Evaluator: evaluator}, in)
			after(30)
			in.expect(t, want...)
		})
	}
}

func TestFailedRecordingDelaysAnAlertOfAbsence(t *testing.T) {
	for series, want := range map[string]string{"namespace=blog": "A 15-", "namespace=shop": "A 0-"} {
		synctest.Test(t, func(t *testing.T) {
			result := answer(lacking(1), series)
			result.Result.FailedRules = map[recording.ID]bool{{Namespace: "blog"}: true}
			evaluator := evaluatorFunc(func(promql.Query) promql.BatchResult { return result })
			in := new(inbox)
			start(t, Config{}, Env{Rules: rulesOf(rule.Rule{Alert: "A", Expr: "absent(up)"}), Evaluator: evaluator}, in)
			after(20)
			in.expect(t, want)
		})
	}
}

func TestLastingFailureOfOneTeamLeavesTheDelayOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		evaluator := evaluatorFunc(func(q promql.Query) promql.BatchResult {
			result := answer(lacking(1))
			failed := map[recording.ID]bool{{Namespace: "blog"}: true}
			if !q.Time.Before(minute(20)) {
				result = answer(lacking(1), "namespace=shop")
				failed[recording.ID{Namespace: "shop"}] = true
			}
			result.Result.FailedRules = failed
			return result
		})
		in := new(inbox)
		start(t, Config{}, Env{Rules: rulesOf(rule.Rule{Alert: "A", Expr: "absent(up)"}), Evaluator: evaluator}, in)
		after(40)
		in.expect(t, "A 35-")
	})
}

func TestRecordingThatFailedAllAlongHoldsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		evaluator := evaluatorFunc(func(q promql.Query) promql.BatchResult {
			result := answer(lacking(1))
			if q.Time.Before(minute(2)) {
				result = answer(lacking(1), "x=y")
			}
			result.Result.FailedRules = map[recording.ID]bool{{Namespace: "blog"}: true}
			return result
		})
		in := new(inbox)
		start(t, Config{}, Env{Rules: rulesOf(rule.Rule{Alert: "A", Expr: "up"}), Evaluator: evaluator}, in)
		after(3)
		in.expect(t, "A 0-", "A 0-2")
	})
}

func TestRulesBeyondTheRetention(t *testing.T) {
	for expr, want := range map[string]struct{ hint, caveat bool }{
		"avg_over_time(up[1d]) < 1":            {},
		"max_over_time(rate(up[5m])[1d:]) < 1": {},
		"sum(changes(up[7d])) > 5":             {hint: true},
		"sum(changes(up[7d])) < 5":             {hint: true, caveat: true},
		"min_over_time(up[7d]) > 0":            {hint: true, caveat: true},
		"up unless up offset 1w":               {hint: true, caveat: true},
	} {
		n, day := needsOf(rule.Rule{Alert: "A", Expr: expr}, new(rule.Group), nil), evaluatorFunc(nil)
		hint, caveat := n.hints(day, "", nil), n.caveat(day)
		if strings.Contains(hint, "--retention") != want.hint || (caveat != "") != want.caveat {
			t.Errorf("%s has the hint %q and the note %q", expr, hint, caveat)
		}
	}
}
