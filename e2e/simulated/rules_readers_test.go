package simulated

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// queryAs returns the result of an instant query, and its warnings. The caller may see one namespace, or everything if that is empty.
func (c *churn) queryAs(namespace, text string, second int64) (prommodel.Vector, string) {
	c.t.Helper()
	ctx := c.t.Context()
	if namespace != "" {
		ctx = query.Within(ctx, namespace)
	}
	w := httptest.NewRecorder()
	parameters := url.Values{"query": {text}, "time": {c.at(second)}}
	c.all[0].ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, instantPath+"?"+parameters.Encode(), nil))
	var response struct {
		Data     struct{ Result prommodel.Vector }
		Warnings []string
	}
	if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil || w.Code != http.StatusOK {
		c.t.Fatalf("%s for %q: %d %.1000s (%v)", text, namespace, w.Code, w.Body, err)
	}
	return response.Data.Result, strings.Join(response.Warnings, "; ")
}

func TestTeamsUseRecordedSeries(t *testing.T) {
	t.Parallel()
	prepare := func(c *churn) {
		c.monitor("bank", "web", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
		c.addRules("shop", ruleGroup{Name: "records", Rules: []ruleSpec{{Record: "job:queue", Expr: "sum by (job) (queue)"}}})
		c.addRules("shop", ruleGroup{Name: "alerts", Rules: []ruleSpec{
			{Alert: "Mixed", Expr: "max by (job) (queue) / job:queue == 1", Labels: map[string]string{"where": "in-{{ $labels.namespace }}"}},
			{Alert: "Default", Expr: "count(job:queue or sum by (job) (queue)) > 1"},
			{Alert: "Selecting", Expr: `sum by (namespace, job) (queue) == job:queue{namespace="shop"}`},
			{Alert: "Hog", Expr: "pod:share > 0.5"},
			{Alert: "Modest", Expr: "pod:share == 0.01"},
			{Alert: "OfCluster", Expr: "cluster:queue > 0"},
		}})
		c.addRules(trustedNamespace, ruleGroup{Name: "shares", Rules: []ruleSpec{
			{Record: "pod:share", Expr: "sum by (namespace, pod) (queue) / scalar(sum(queue) + sum(vaults))"},
			{Record: "pod:queue", Expr: "sum by (namespace, pod) (queue)"},
			{Record: "cluster:queue", Expr: "sum(queue)"},
		}})
	}
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "web-0").serves(fixed("queue 1\n"))
		c.deploy("node-2", "bank", "web-0").serves(fixed("queue 90\nvaults 9\n"))
		c.advance(400)
		c.wantRules(map[string]string{
			"Mixed": "ok firing", "Default": "ok inactive", "Selecting": "ok firing", "Hog": "ok inactive", "Modest": "ok firing",
			"OfCluster": "err inactive: keep or set that label",
		})
		c.wantResponse(http.StatusOK, `"where":"in-shop"`, "/api/v1/alerts")
		c.wantCustom("shop/pods/web-0/pod:share", "Pod 10m")

		// A new object of the same name has no earlier version.
		invalid := rule.Object{Namespace: "shop", Name: "rules-0", Created: time.Now()}
		invalid.Spec = []byte(`{"groups": [{"name": "records", "rules": [{"record": "job:queue", "expr": "("}]}]}`)
		c.all[0].rules.SetObject(invalid)
		c.wait(3 * time.Minute)
		c.wantResponse(http.StatusOK, "keeps its state because recording rules", "/api/v1/alerts")
		c.wantCustom("shop/namespaces/shop/job:queue", "error: .* job:queue fails or is not loaded")
		c.wantCustom("shop/pods/web-0/pod:share", "Pod 10m")

		c.powerOff("node-2")
		c.wait(3 * time.Minute)
		if _, warnings := c.queryAs("", "pod:share", c.second()); !strings.Contains(warnings, "bank") {
			t.Errorf("an administrator gets the warnings %q, want the target", warnings)
		}
		if _, warnings := c.queryAs("shop", "pod:share", c.second()); warnings == "" || strings.Contains(warnings, "bank") {
			t.Errorf("a team gets the warnings %q, want one without the target", warnings)
		}
		if found, warnings := c.queryAs("shop", "pod:queue", c.second()); len(found) != 1 || warnings != "" {
			t.Errorf("a rule that needs only the team's series has %v with %q", found, warnings)
		}
		c.wantCustom("shop/pods/web-0/pod:share", "error: .* is unknown, because .*")
	}, prepare)
}

// A mixedSeries is a raw or recorded metric in [TestMixedRulesEqualToPrometheus_Slow].
type mixedSeries struct {
	name string
	// team is set if a rule of an untrusted namespace records it.
	team string
}

// inPrometheus returns the selector of the series that a namespace may see, or all if that is empty. Prometheus has a copy of a
// team's series with the label that confines them.
func (s mixedSeries) inPrometheus(namespace string) string {
	name := s.name
	if s.team != "" {
		name += ":confined"
	}
	if namespace == "" {
		return name
	}
	return fmt.Sprintf("%s{namespace=%q}", name, namespace)
}

// addMixedRules gives the fleet and Prometheus random rules, which combine raw series and the series of earlier rules. It returns
// the recorded metrics.
func (c *churn) addMixedRules(p *promtoolTest, teams []string) []mixedSeries {
	forms := []string{
		"sum by (pod) (X)", "sum(X)", "sum by (namespace) (X)", "sum by (namespace, pod) (X)", "max without (namespace) (X)",
		"sum by (pod) (X) + Y or sum by (pod) (X)", "sum(X) / (Y + 1) or sum(X)", "count(X or Y)", "count(X or vector(0))", "sum(X) unless Y",
		"sum by (namespace) (X) * 8 / scalar(sum(Y or vector(0)) + 1)", "count by (namespace) (X) + on () group_left () count(Y)",
	}
	all := []mixedSeries{{name: "queue"}}
	for i := range 60 {
		team := append([]string{""}, teams...)[c.random.IntN(1+len(teams))]
		expr := forms[c.random.IntN(len(forms))]
		written := expr
		for _, placeholder := range []string{"X", "Y"} {
			operand := all[c.random.IntN(len(all))]
			isHidden := team != "" && operand.team != "" && operand.team != team
			if isHidden || c.random.IntN(3) == 0 {
				operand = all[0]
			}
			selector := operand.inPrometheus(team)
			if team != "" && operand.team == team {
				selector = operand.name
			}
			expr = strings.ReplaceAll(expr, placeholder, operand.name)
			written = strings.ReplaceAll(written, placeholder, selector)
		}
		s := mixedSeries{name: fmt.Sprint("mixed:rule", i), team: team}
		g := ruleGroup{Name: s.name, Interval: p.interval, Rules: []ruleSpec{{Record: s.name, Expr: expr}}}
		c.addRules(cmp.Or(team, trustedNamespace), g)
		g.Rules = []ruleSpec{{Record: s.name, Expr: written}}
		if team != "" {
			g.Rules = append(g.Rules, ruleSpec{Record: s.inPrometheus(""), Expr: s.name, Labels: map[string]string{"namespace": team}})
		}
		p.groups = append(p.groups, g)
		all = append(all, s)
	}
	return all[1:]
}

// editMixedRules replaces all rules by others of the same names, while the aggregators run.
func (c *churn) editMixedRules(p *promtoolTest, teams []string) []mixedSeries {
	flags := c.flags
	c.ruleObjects = nil
	p.groups = nil
	all := c.addMixedRules(p, teams)
	c.flags = flags
	for _, a := range c.all {
		a.rules.ReplaceObjects(c.ruleObjects)
	}
	return all
}

// Two teams and a trusted namespace have random rules that use each other's series, and edit them. Each reader gets its part of
// what Prometheus records.
func TestMixedRulesEqualToPrometheus_Slow(t *testing.T) {
	promtool := promtoolOf(t)
	t.Parallel()
	const onlyForNodeViewers = "a trusted recording rule gives its series no label namespace, so only users who may see nodes get them"
	teams := []string{"bank", "blog"}
	for seed := range uint64(3) {
		p := &promtoolTest{interval: prommodel.Duration(time.Minute)}
		var all []mixedSeries
		prepare := func(c *churn) {
			c.random = rand.New(rand.NewPCG(*firstSeed+seed, 0))
			for _, team := range teams {
				c.monitor(team, "web", `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "interval": "15s"}]}`)
			}
			all = c.addMixedRules(p, teams)
		}
		withScraping(t, func(c *churn) {
			for i := range 4 {
				c.deploy(fmt.Sprint("node-", 1+i%3), teams[i%2], fmt.Sprint("web-", i/2)).serves(c.orders(int64(100*i), int64(i)))
			}
			c.advance(660)
			for _, s := range all { // This fills the caches.
				c.queryAs(teams[c.random.IntN(len(teams))], "sum_over_time("+s.name+"[3m])", 450+c.random.Int64N(200))
			}
			all = c.editMixedRules(p, teams)
			c.advance(700)
			samples, _ := dataOf[struct{ Result prommodel.Matrix }](c.all[0], instantPath, url.Values{"query": {"queue[1h]"}})
			p.setInput(samples.Result, c.epoch)
			for _, s := range all {
				for _, reader := range append([]string{""}, teams...) {
					form := []string{"round(1e4 * %s + 0.123)", "round(1e4 * sum_over_time(%s[3m]) + 0.123)"}[c.random.IntN(2)]
					second := 450 + c.random.Int64N(200)
					result, warnings := c.queryAs(reader, fmt.Sprintf(form, s.name), second)
					isOfCluster := reader != "" && s.team == "" && len(result) == 0
					if isOfCluster && warnings == onlyForNodeViewers {
						warnings = ""
					}
					if warnings != "" {
						t.Errorf("%s for %q has the warnings %s", s.name, reader, warnings)
					}
					p.expect(fmt.Sprintf(form, s.inPrometheus(reader)), second, result)
				}
			}
		}, prepare)
		p.run(t, promtool)
	}
}
