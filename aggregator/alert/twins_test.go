package alert

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const (
	builtinExpr = "vector(1)"
	stackExpr   = "vector(2)"
)

func alertGroup(source rule.Source, expr string, alerts []string) rule.Group {
	g := rule.Group{Name: expr, Origin: string(source), Source: source}
	for _, name := range alerts {
		g.Rules = append(g.Rules, rule.Rule{Alert: name, Expr: expr})
	}
	return g
}

func builtinGroup(alerts ...string) rule.Group {
	return alertGroup(rule.FromBuiltin, builtinExpr, alerts)
}

func stackGroup(alerts ...string) rule.Group { return alertGroup(rule.FromObject, stackExpr, alerts) }

func alwaysMatches(promql.Query) promql.BatchResult { return answer(coverage.Coverage{}, "a=b") }

func TestTwins(t *testing.T) {
	const all = "JobFailed CronJobFailing KubeJobFailed"
	builtin := builtinGroup("JobFailed", "CronJobFailing")
	stack := stackGroup("KubeJobFailed")
	file := alertGroup(rule.FromFile, stackExpr, []string{"KubeJobFailed"})
	unavailable := alertGroup(rule.FromObject, "no_such_metric", []string{"KubeJobFailed"})
	tenant := stackGroup("KubeJobFailed")
	tenant.Namespace = "shop"
	type groups = []rule.Group
	for _, tt := range []struct {
		name, side string
		groups     groups
		firing     string
	}{
		{"the default", "", groups{builtin, stack}, all},
		{"both", TwinsBoth, groups{builtin, stack}, all},
		{"the stack's", TwinsStack, groups{builtin, stack}, "KubeJobFailed"},
		{"the stack's in a file", TwinsStack, groups{builtin, file}, "KubeJobFailed"},
		{"the built-in ones", TwinsBuiltin, groups{builtin, stack}, "JobFailed CronJobFailing"},
		{"the twin is not loaded", TwinsStack, groups{builtin, stackGroup("Other")}, "JobFailed CronJobFailing Other"},
		{"the twin lacks a metric", TwinsStack, groups{builtin, unavailable}, "JobFailed CronJobFailing"},
		{"one of the twin's rules lacks a metric", TwinsStack, groups{builtin, stack, unavailable}, all},
		{"a tenant replaces nothing", TwinsStack, groups{builtin, tenant}, all},
		{"a tenant keeps its rule", TwinsBuiltin, groups{builtin, tenant}, all},
		{"one built-in twin is disabled", TwinsBuiltin, groups{builtinGroup("JobFailed"), stack}, "JobFailed KubeJobFailed"},
		{"equal names", TwinsStack, groups{builtinGroup("Watchdog"), stackGroup("Watchdog")}, "Watchdog"},
		{"a rule does not replace itself", TwinsStack, groups{builtinGroup("Watchdog")}, "Watchdog"},
		{"an outage never waits for the stack's", TwinsStack, groups{builtinGroup("APIServerDown"), stackGroup("KubeAPIDown")}, "APIServerDown KubeAPIDown"},
		{"the built-in alert of an outage", TwinsBuiltin, groups{builtinGroup("APIServerDown"), stackGroup("KubeAPIDown")}, "APIServerDown"},
		{"the closest twin suffices", TwinsStack, groups{builtinGroup("NodeNotReady"), stackGroup("KubeNodeNotReady")}, "KubeNodeNotReady"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sent := &inbox{}
				m, _ := start(t, Config{Twins: tt.side}, Env{Rules: &fixedRules{groups: tt.groups}, Evaluator: evaluatorFunc(alwaysMatches)}, sent)
				after(2)
				var firing []string
				for _, a := range m.Alerts(nil) {
					firing = append(firing, a.Name())
				}
				if got := strings.Join(firing, " "); got != tt.firing {
					t.Errorf("got the alerts %q, want %q", got, tt.firing)
				}
				if got := sent.recorded(); len(got) != len(firing) {
					t.Errorf("got the notifications %q, want one for each alert", got)
				}
			})
		})
	}
}

// The evaluation of minute 0 precedes the start by less than the delay.
func TestSuccessorRunsTheSkippedEvaluation(t *testing.T) {
	builtin := builtinGroup("JobFailed")
	for name, tt := range map[string]struct {
		rules *fixedRules
		want  bool
	}{
		"there is no twin":          {&fixedRules{groups: []rule.Group{builtin}}, true},
		"a twin may yet be loaded":  {&fixedRules{groups: []rule.Group{builtin}, incomplete: true}, false},
		"a twin replaces the alert": {&fixedRules{groups: []rule.Group{builtin, stackGroup("KubeJobFailed")}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(testDelay / 2)
				env := Env{Rules: tt.rules, Evaluator: evaluatorFunc(alwaysMatches), TookOver: func() bool { return true }}
				m, _ := start(t, Config{Twins: TwinsStack}, env, &inbox{})
				after(0)
				if alerts := m.Alerts(nil); (len(alerts) > 0) != tt.want {
					t.Errorf("got the alerts %v, want one: %t", alerts, tt.want)
				}
			})
		})
	}
}

func TestRuleIsReplacedOnlyWhileItsTwinWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failsOnce := func(q promql.Query) promql.BatchResult {
			if q.Text == stackExpr && minuteOf(q.Time) == 3 {
				return promql.BatchResult{Err: errDown}
			}
			return alwaysMatches(q)
		}
		builtin := builtinGroup("JobFailed")
		rules := &fixedRules{groups: []rule.Group{builtin, stackGroup("KubeJobFailed")}}
		sent := &inbox{}
		m, _ := start(t, Config{Twins: TwinsStack}, Env{Rules: rules, Evaluator: evaluatorFunc(failsOnce)}, sent)
		after(6)
		status := m.Groups(nil)[0].Rules[0]
		if status.Health != Replaced || !slices.Equal(status.ReplacedBy, []string{"KubeJobFailed"}) {
			t.Errorf("the status is %+v", status)
		}
		rules.set([]rule.Group{builtin})
		after(7)
		sent.expect(t, "KubeJobFailed 0-", "JobFailed 3-", "JobFailed 3-5", "KubeJobFailed 0-6", "JobFailed 7-")
	})
}

func TestRuleWaitsForSlowerTwin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slower := stackGroup("KubeJobFailed")
		slower.Interval = 5 * time.Minute
		rules := &fixedRules{groups: []rule.Group{builtinGroup("JobFailed"), slower}}
		sent := &inbox{}
		after(1)
		m, _ := start(t, Config{Twins: TwinsStack}, Env{Rules: rules, Evaluator: evaluatorFunc(alwaysMatches)}, sent)
		after(4)
		if got := m.CountRules(Unknown); got != 2 {
			t.Errorf("%d rules are not evaluated yet, want 2", got)
		}
		after(5)
		sent.expect(t, "KubeJobFailed 5-")
	})
}

func TestValidateTwins(t *testing.T) {
	for side, valid := range map[string]bool{TwinsBoth: true, TwinsStack: true, TwinsBuiltin: true, "built-in": false} {
		cfg := Config{Twins: side}
		if err := cfg.Validate(); (err == nil) != valid {
			t.Errorf("%s: got %v, want valid: %t", side, err, valid)
		}
	}
}
