package alert

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// emptyCluster implements [Objects] for a cluster without objects. Its kinds are watched unless unrecorded is set.
type emptyCluster struct{ unrecorded error }

func (emptyCluster) Current(state.Kind, string, string) (state.Ref, *state.Object, bool) {
	return state.Ref{}, nil, false
}

func (emptyCluster) EachCurrent(state.Kind, func(state.Ref, *state.Object)) {}

func (emptyCluster) EachEndedPod(string, int64, func(*state.History)) {}

func (emptyCluster) Recent(state.Kind, string, string) []*state.Object { return nil }

func (emptyCluster) History(state.Kind, string, string) (state.History, bool) {
	return state.History{}, false
}

func (c emptyCluster) Unrecorded(state.Kind) error { return c.unrecorded }

var errNotWatched = errors.New("the kind is not watched")

func TestOnlyBuiltinAlertsEndWithTheirObject(t *testing.T) {
	for name, tt := range map[string]struct {
		source  rule.Source
		objects emptyCluster
		want    string
	}{
		"built-in":         {rule.FromBuiltin, emptyCluster{}, "A 1-3"},
		"a user's":         {rule.FromFile, emptyCluster{}, "A 1-8"},
		"pods not watched": {rule.FromBuiltin, emptyCluster{errNotWatched}, "A 1-8"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rules := rulesOf(rule.Rule{Alert: "A", Expr: "up", For: DefaultInterval, KeepFiringFor: 5 * DefaultInterval})
				rules.groups[0].Source = tt.source
				untilMinute2 := evaluatorFunc(func(q promql.Query) promql.BatchResult {
					if minuteOf(q.Time) > 2 {
						return answer(coverage.Coverage{})
					}
					return answer(coverage.Coverage{}, "namespace=shop,pod=web")
				})
				var sent inbox
				start(t, Config{}, Env{Rules: rules, Evaluator: untilMinute2, Objects: tt.objects}, &sent)
				after(10)
				sent.expect(t, "A 1-", tt.want)
			})
		})
	}
}

// withoutMetrics is an evaluator that lacks the metrics with a prefix.
type withoutMetrics struct {
	evaluatorFunc
	prefix string
}

func (e withoutMetrics) Unavailable(_ context.Context, text string) []promql.Lack {
	if strings.Contains(text, e.prefix) {
		return []promql.Lack{{Name: e.prefix}}
	}
	return nil
}

func TestVolumeAlertsWorkWithoutObjects(t *testing.T) {
	for _, prefix := range []string{"kube_persistentvolumeclaim_", "kube_"} {
		builtin := rule.Builtin()
		m := Manager{env: Env{Rules: &fixedRules{groups: builtin}, Evaluator: withoutMetrics{prefix: prefix}, Objects: emptyCluster{errNotWatched}}}
		for i, g := range m.currentGroups() {
			for j, r := range g.Rules {
				aboutVolumes := strings.HasPrefix(r.Alert, "Volume")
				changed := r.Expr != builtin[i].Rules[j].Expr
				if changed != aboutVolumes || aboutVolumes && strings.Contains(r.Expr, prefix) {
					t.Errorf("without %s*, %s is %s", prefix, r.Alert, r.Expr)
				}
				if r.Alert == "VolumeAlmostFull" && !strings.Contains(r.Expr, "used_bytes") {
					t.Errorf("without %s*, %s has lost the exception for block volumes", prefix, r.Alert)
				}
			}
		}
	}
}

// changingCluster is an evaluator and the objects of a cluster in which one kind is not watched.
type changingCluster struct {
	withoutMetrics
	emptyCluster
	unwatched state.Kind
	parsed    int
}

func (c *changingCluster) Unrecorded(kind state.Kind) error {
	if kind == c.unwatched {
		return errNotWatched
	}
	return nil
}

func (c *changingCluster) Unavailable(ctx context.Context, text string) []promql.Lack {
	c.parsed++
	return c.withoutMetrics.Unavailable(ctx, text)
}

func TestExceptionsAreParsedOnlyWhenWatchesChange(t *testing.T) {
	const text = "full unless on (a) pods unless on (b) claims"
	rules := rulesOf(rule.Rule{Alert: "A", Expr: text})
	rules.groups[0].Source = rule.FromBuiltin
	c := &changingCluster{}
	m := Manager{env: Env{Rules: rules, Evaluator: c, Objects: c}}
	for _, step := range []struct {
		unwatched     state.Kind
		missing, want string
	}{
		{state.KindPod, "pods", "full unless on (b) claims"},
		{state.KindClaim, "claims", "full unless on (a) pods"},
		{state.KindNode, "nodes", text},
		{state.KindPod, "pods", "full unless on (b) claims"},
	} {
		c.unwatched = step.unwatched
		c.prefix = step.missing
		m.currentGroups()
		c.parsed = 0
		got := m.currentGroups()[0].Rules[0].Expr
		if got != step.want || c.parsed > 0 {
			t.Errorf("without %s: got %q after parsing %d expressions again, want %q", step.missing, got, c.parsed, step.want)
		}
	}
}

func TestAvailableExceptionsAreKept(t *testing.T) {
	const text = "full unless on (a) pods unless on (b) claims"
	for missing, want := range map[string]string{
		"pods":   "full unless on (b) claims",
		"claims": "full unless on (a) pods",
		"full":   text,
		"nodes":  text,
	} {
		if got := withoutUnavailableExceptions(text, withoutMetrics{prefix: missing}); got != want {
			t.Errorf("without %s: got %q, want %q", missing, got, want)
		}
	}
}

func TestBuiltinEventsAreReportedDespiteHoles(t *testing.T) {
	for _, name := range []string{"ContainerOOMKilled", "JobFailed"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				groups := rule.Builtin()
				for i := range groups {
					groups[i].Rules = slices.DeleteFunc(groups[i].Rules, func(r rule.Rule) bool { return r.Alert != name })
				}
				atMinute2 := evaluatorFunc(func(q promql.Query) promql.BatchResult {
					if minuteOf(q.Time) != 2 {
						return answer(coverage.Coverage{})
					}
					hole := coverage.Absence{Kind: "Pod", To: minute(1).Unix()}
					return answer(coverage.Coverage{Unwatched: []coverage.Absence{hole}}, "namespace=shop,pod=web")
				})
				var sent inbox
				start(t, Config{}, Env{Rules: &fixedRules{groups: groups}, Evaluator: atMinute2}, &sent)
				after(10)
				sent.expect(t, name+" 2-", name+" 2-8")
			})
		})
	}
}

func TestEmptyLabelKeepsTheKeyOfABuiltinRule(t *testing.T) {
	g := &rule.Group{Source: rule.FromBuiltin}
	released := rule.Rule{Alert: "A", Labels: map[string]string{"severity": "warning"}}
	current := rule.Rule{Alert: "A", Labels: map[string]string{"severity": "warning", "pod": ""}}
	if ruleKey(g, released, 0) != ruleKey(g, current, 0) {
		t.Error("the key has changed, so an update would resolve the rule's alerts")
	}
}
