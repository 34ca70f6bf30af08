package alert

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

func constant(series ...string) evaluatorFunc {
	return func(promql.Query) promql.BatchResult { return answer(lacking(1), series...) }
}

func numbered(n int) (series []string) {
	for i := range n {
		series = append(series, fmt.Sprint("i=", i))
	}
	return series
}

func TestSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []string
		rules := &fixedRules{groups: []rule.Group{
			{Name: "default", Rules: []rule.Rule{{Alert: "A", Expr: "1"}}},
			{Name: "slow", Namespace: "n", Interval: 2 * time.Minute, Offset: 10 * time.Second, Rules: []rule.Rule{{Alert: "B", Expr: "2"}, {Record: "r", Expr: "3"}}},
		}}
		_, kill := start(t, Config{}, Env{
			Rules: rules,
			Evaluator: evaluatorFunc(func(q promql.Query) promql.BatchResult {
				got = append(got, fmt.Sprintf("%s%s for %s at %s", q.Text, q.Namespace, q.Time.Format("4:05"), time.Now().UTC().Format("4:05")))
				return answer(lacking(1))
			}),
			Ready: func() error {
				if time.Since(minute(0)) < 70*time.Second {
					return errors.New("not ready")
				}
				return nil
			},
		}, new(inbox))
		after(3)
		kill()
		if want := []string{"1 for 2:00 at 2:30", "2n for 1:50 at 2:30", "1 for 3:00 at 3:30"}; !slices.Equal(got, want) {
			t.Errorf("queries = %q, want %q", got, want)
		}
	})
}

func TestHealth(t *testing.T) {
	usedOften := []rule.Rule{{Record: "a:b", Expr: `up{a=~"` + strings.Repeat("(a{1000})", 9) + `"}`}}
	usedOften = append(usedOften, slices.Repeat([]rule.Rule{{Alert: "A", Expr: "a:b"}}, 50)...)
	longLabels := slices.Repeat([]rule.Rule{{Record: "a:b", Expr: "up", Labels: map[string]string{"p": strings.Repeat("a", 4000)}}}, 50)
	const slowSelector = `a:b{p=~"(?:.*a){1000}[bc]"}`
	manyLabels := map[string]string{}
	for i := range 129 {
		manyLabels[fmt.Sprint("l", i)] = "x"
	}
	for name, c := range map[string]struct {
		group  rule.Group
		series []string
		health Health
		text   string
	}{
		"unknown metric": {rule.Group{Rules: []rule.Rule{{Alert: "A", Expr: "absent(etcd_up)"}}}, numbered(1), Unavailable, "etcd_up"},
		"through a recording rule": {
			rule.Group{Rules: []rule.Rule{{Record: "a:b", Expr: "etcd_up"}, {Alert: "A", Expr: "a:b"}}}, numbered(1), Unavailable, "etcd_up",
		},
		"slow match with recording rules": {
			rule.Group{Rules: slices.Concat(longLabels, []rule.Rule{{Alert: "A", Expr: slowSelector}})}, nil, Failing, "takes too long",
		},
		"slow match between recording rules": {
			rule.Group{Rules: slices.Concat(longLabels, []rule.Rule{{Record: "c:d", Expr: slowSelector}, {Alert: "A", Expr: "c:d"}})}, nil, Failing, "takes too long",
		},
		"chain of signs": {rule.Group{Rules: []rule.Rule{{Alert: "A", Expr: strings.Repeat("-", 9990) + "up"}}}, nil, Failing, "levels deep"},
		"chains in parentheses": {
			rule.Group{Rules: []rule.Rule{{Alert: "A", Expr: strings.Repeat("(", 9) + "up" + strings.Repeat(strings.Repeat("+1", 500)+")", 9)}}}, nil, Failing, "levels deep",
		},
		"duplicates": {
			rule.Group{Rules: []rule.Rule{{Alert: "A", Expr: "up", Labels: map[string]string{"i": "same"}}}}, numbered(2), Failing, "same labelset",
		},
		"group limit":     {rule.Group{Limit: 2, Rules: []rule.Rule{{Alert: "A", Expr: "up"}}}, numbered(3), Failing, "exceeded limit of 2 with 3"},
		"namespace limit": {rule.Group{Namespace: "n", Rules: []rule.Rule{{Alert: "A", Expr: "up"}, {Alert: "B", Expr: "up"}}}, numbered(600), Failing, "room for 400"},
		"long labels":     {rule.Group{Rules: []rule.Rule{{Alert: "A", Expr: "up"}}}, []string{"a=" + strings.Repeat("x", maxText)}, Failing, "longer than"},
		"many recorded labels": {
			rule.Group{Rules: []rule.Rule{{Record: "a:b", Expr: "up", Labels: manyLabels}, {Alert: "A", Expr: "a:b"}}}, numbered(1), Failing, "at most 128 labels",
		},
		"large regular expression": {
			rule.Group{Rules: []rule.Rule{{Alert: "A", Expr: `up{a=~"` + strings.Repeat("(a{1000})", 11) + `"}`}}}, numbered(1), Failing, "repetitions",
		},
		"large recording rule that is used often": {rule.Group{Namespace: "n", Rules: usedOften}, nil, Failing, "counted for each use"},
		"long loop": {
			rule.Group{Namespace: "n", Rules: []rule.Rule{{Alert: "A", Expr: "up", Annotations: map[string]string{"a": "{{range 9}}{{end}}"}}}}, numbered(1), Failing, "range must",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, _ := start(t, Config{}, Env{Rules: &fixedRules{groups: []rule.Group{c.group}}, Evaluator: constant(c.series...)}, new(inbox))
				after(1)
				r := m.Groups(nil)[0].Rules[len(c.group.Rules)-1]
				if r.Health != c.health || !strings.Contains(r.Error, c.text) || len(r.Alerts) > 0 {
					t.Errorf("%s with %d alerts: %s; want %s: %s", r.Health, len(r.Alerts), r.Error, c.health, c.text)
				}
			})
		})
	}
}

func TestPanicFailsOnlyItsRule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rules := rulesOf(rule.Rule{Alert: "A", Expr: "up > 0"}, rule.Rule{Alert: "B", Expr: "up"})
		in := new(inbox)
		m, _ := start(t, Config{}, Env{Rules: rules, Evaluator: evaluatorFunc(func(q promql.Query) promql.BatchResult {
			if q.Text == "up" {
				return answer(lacking(1), "x=y")
			}
			return promql.BatchResult{} // Its nil result is dereferenced.
		})}, in)
		after(1)
		in.expect(t, "B 0-")
		if r := m.Groups(nil)[0].Rules[0]; r.Health != Failing || !strings.Contains(r.Error, "unexpected error") {
			t.Errorf("%s: %s", r.Health, r.Error)
		}
	})
}

// A slowCatalogue takes a minute to look up the metric kube_job_failed.
type slowCatalogue struct{ Evaluator }

func (slowCatalogue) Unavailable(ctx context.Context, text string) []promql.Lack {
	if text == "kube_job_failed" {
		sleep.For(ctx, time.Minute)
	}
	return nil
}

func TestSlowLookupsFailOnlyTheirNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rules := &fixedRules{groups: []rule.Group{
			{Name: "slow", Namespace: "a", Rules: []rule.Rule{{Alert: "A", Expr: "kube_job_failed"}, {Alert: "B", Expr: "up"}}},
			{Name: "other", Namespace: "b", Rules: []rule.Rule{{Alert: "Other", Expr: "up"}}},
		}}
		in := new(inbox)
		m, _ := start(t, Config{}, Env{Rules: rules, Evaluator: slowCatalogue{constant("x=y")}}, in)
		after(0)
		in.expect(t, "Other 0-")
		for _, g := range m.Groups(nil) {
			for _, r := range g.Rules {
				if failed := r.Error == errLookupTime.Error(); failed != (g.Name == "slow") {
					t.Errorf("%s has the error %q", r.Name(), r.Error)
				}
			}
		}
	})
}

// An overloaded evaluator has time for only the first query of a batch.
type overloaded struct{ Evaluator }

func (o overloaded) Batch(ctx context.Context, queries []promql.Query) []promql.BatchResult {
	<-ctx.Done()
	results := slices.Repeat([]promql.BatchResult{{Err: context.Cause(ctx)}}, len(queries))
	copy(results, o.Evaluator.Batch(ctx, queries[:1]))
	return results
}

func TestRulesTakeTurnsUnderOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rules := rulesOf(rule.Rule{Alert: "A", Expr: "up"}, rule.Rule{Alert: "B", Expr: "up"}, rule.Rule{Alert: "C", Expr: "up"})
		in := new(inbox)
		m, _ := start(t, Config{}, Env{Rules: rules, Evaluator: overloaded{constant("x=y")}}, in)
		after(3)
		in.expect(t, "A 0-", "B 1-", "C 2-")
		if got := m.Groups(nil)[0].Rules[0].Error; !strings.Contains(got, "more CPU") {
			t.Errorf("got the error %q, want a remedy", got)
		}
	})
}

func TestReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rules, in := rulesOf(rule.Rule{Alert: "A", Expr: "up"}, rule.Rule{Alert: "B", Expr: "up"}), new(inbox)
		start(t, Config{}, Env{Rules: rules, Evaluator: constant("x=y")}, in)
		after(3)
		rules.set(rulesOf(rule.Rule{Alert: "A", Expr: "up > 0"}).groups)
		after(5)
		slices.Sort(in.events)
		in.expect(t, "A 0-", "B 0-", "B 0-3")
		after(20)
		if got := in.latest(); len(got) != 1 || got[0].Expr != "up > 0" {
			t.Errorf("after the retention: %v", got)
		}
	})
}

// Each edit of a label makes a new rule, and resolves the alerts of the old one.
func TestEditsDoNotAccumulateAlerts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rules, n := new(fixedRules), new(inbox)
		_, kill := start(t, Config{}, Env{Rules: rules, Evaluator: constant(numbered(maxNamespaceAlerts)...)}, n)
		for edit := range 6 {
			edited := rule.Rule{Alert: "A", Expr: "up", Labels: map[string]string{"edit": fmt.Sprint(edit)}}
			rules.set([]rule.Group{{Name: "g", Namespace: "n", Rules: []rule.Rule{edited}}})
			after(edit + 1)
		}
		kill()
		if want := maxNamespaceAlerts + maxNamespaceResolved; len(n.last) != want {
			t.Errorf("the last notification has %d alerts, want %d", len(n.last), want)
		}
	})
}

func TestNamespaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		forged := map[string]string{"namespace": "b", "cluster": "other", "from": "{{$labels.namespace}}"}
		in := new(inbox)
		m, _ := start(t, Config{Labels: map[string]string{"cluster": "prod"}}, Env{Evaluator: constant("namespace=a", "namespace=b"), Rules: &fixedRules{groups: []rule.Group{
			{Name: "builtin", Source: rule.FromBuiltin, Rules: []rule.Rule{{Alert: "Builtin", Expr: "up"}}},
			{Name: "file", Source: rule.FromFile, Rules: []rule.Rule{{Alert: "File", Expr: "up"}, {Record: "secret", Expr: "up"}}},
			{Name: "own", Namespace: "a", Rules: []rule.Rule{{Alert: "Own", Expr: "up", Labels: forged}}},
		}}}, in)
		after(0)
		for namespace, want := range map[string]string{"a": "Builtin(up) a File() a Own(up) a a ", "b": "Builtin(up) b File() b ", "c": "Builtin(up) "} {
			got := ""
			for _, g := range m.Groups(func(n string) bool { return n == namespace }) {
				for _, r := range g.Rules {
					got += fmt.Sprintf("%s(%s) ", r.Name(), r.Expr)
					for _, a := range r.Alerts {
						got += a.Namespace() + " "
					}
				}
			}
			if got != want {
				t.Errorf("%s sees %q, want %q", namespace, got, want)
			}
		}
		if len(in.latest()) != 6 || slices.ContainsFunc(in.latest(), func(a Alert) bool { return a.Labels.Get("cluster") != "prod" }) {
			t.Errorf("notified %v", in.latest())
		}
	})
}

func TestRulesOfATrustedNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rules := &fixedRules{groups: []rule.Group{
			{Name: "g", Source: rule.FromObject, Origin: "PrometheusRule/ingress/load", Rules: []rule.Rule{{Alert: "Load", Expr: "up"}}},
		}}
		m, _ := start(t, Config{}, Env{Evaluator: constant("namespace=shop"), Rules: rules}, new(inbox))
		after(0)
		for namespace, want := range map[string]string{"ingress": "Load(up) has 0", "shop": "Load() has 1", "bank": ""} {
			got := ""
			for _, g := range m.Groups(func(n string) bool { return n == namespace }) {
				r := g.Rules[0]
				got += fmt.Sprintf("%s(%s) has %d", r.Name(), r.Expr, len(r.Alerts))
			}
			if got != want {
				t.Errorf("%s sees %q, want %q", namespace, got, want)
			}
		}
	})
}

func TestTemplates(t *testing.T) {
	for text, want := range map[string]string{
		`{{$labels.pod}} {{$value | humanizePercentage}} {{$externalLabels.cluster}}`: "p 100% prod",
		`{{$externalURL}}/?at={{$activeAt}}`:                                          "https://example.test/r/?at=946684800",
		`{{range query "up" | sortByLabel "pod"}}{{.Labels.scope}}{{end}}`:            "n",
		`{{printf "%.2f" $value}} {{reReplaceAll "p" "q" $labels.pod}}`:               "1.00 q",
		`{{printf "%9999d" 1}}`:                               "longer than",
		`{{$a := printf "%999d" 1}}{{print $a $a $a $a $a}}`:  "longer than",
		`{{query "many"}}`:                                    "more than 32 series",
		`{{define "x"}}{{end}}{{template "x"}}`:               "calls another template",
		`{{range .Labels}}{{range query "up"}}{{end}}{{end}}`: "nested",
		`{{$labels = 9}}{{range $labels}}{{end}}`:             "over a query",
		strings.Repeat("{{1}}", maxActions+1):                 "actions",
	} {
		synctest.Test(t, func(t *testing.T) {
			rules := &fixedRules{groups: []rule.Group{{Namespace: "n", Rules: []rule.Rule{{Alert: "A", Expr: "up", Annotations: map[string]string{"a": text}}}}}}
			m, _ := start(t, Config{ExternalURL: "https://example.test/r/", Labels: map[string]string{"cluster": "prod"}}, Env{
				Rules: rules, Evaluator: evaluatorFunc(func(q promql.Query) promql.BatchResult {
					if q.Text == "many" {
						return answer(lacking(1), numbered(maxQueried+1)...)
					}
					return answer(lacking(1), "pod=p,scope="+q.Namespace)
				}),
			}, new(inbox))
			after(2)
			r := m.Groups(nil)[0].Rules[0]
			got := r.Error
			for _, a := range r.Alerts {
				got += a.Annotations.Get("a")
			}
			if failed := r.Error != "" || strings.HasPrefix(got, "<error"); got != want && (!failed || len(want) < 5 || !strings.Contains(got, want)) {
				t.Errorf("%s gives %q, want %q", text, got, want)
			}
		})
	}
}

func TestInterval(t *testing.T) {
	for want, g := range map[time.Duration]rule.Group{
		time.Minute: {}, time.Second: {Interval: time.Millisecond}, 30 * time.Second: {Namespace: "n", Interval: time.Second},
	} {
		if got := new(Config).intervalOf(&g); got != want {
			t.Errorf("%+v has the interval %v, want %v", g, got, want)
		}
	}
}

func TestValidate(t *testing.T) {
	for flag, c := range map[string]Config{
		"--alert-interval": {Interval: time.Millisecond}, "--external-url": {ExternalURL: "example.test"},
		"--alertmanager": {Alertmanagers: []string{"user:secret@host"}}, "--alert-labels": {Labels: map[string]string{"a b": "c"}},
	} {
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), flag) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", flag, err)
		}
	}
}
