package simulated

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// The times of [TestRulesEqualToPrometheus_Slow], in seconds.
const rulesRestart, rulesEnd = 700, 2400

// promtoolOf marks a test as slow, and returns the path of promtool.
func promtoolOf(t *testing.T) string {
	t.Helper()
	testenv.Slow(t, "needs Prometheus 3")
	promtool := os.Getenv("ROLLCALL_PROMTOOL")
	if promtool == "" {
		testenv.Missing(t, "set ROLLCALL_PROMTOOL to the path of Prometheus 3's promtool")
	}
	return promtool
}

// Three teams and a trusted namespace have SLOs and random recording rules. Prometheus gets the same rules and samples, and
// must have the same alerts at each evaluation, and the same recorded series.
func TestRulesEqualToPrometheus_Slow(t *testing.T) {
	promtool := promtoolOf(t)
	t.Parallel()
	namespaces := []string{"bank", "blog", "cart", trustedNamespace}
	slos := &promtoolTest{interval: prommodel.Duration(time.Minute)}
	tests := []*promtoolTest{slos}
	prepare := func(c *churn) {
		c.random = rand.New(rand.NewPCG(*firstSeed, 0))
		for _, namespace := range namespaces {
			c.monitor(namespace, "web", `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "interval": "15s"}]}`)
			slos.addRules(c.fleet, namespace, slices.Concat(slothRules(namespace, "orders"), pyrraRules(namespace, "orders")))
		}
		spent := ruleSpec{Alert: "BudgetSpent", Expr: "slo:period_error_budget_remaining:ratio < -9"}
		slos.addRules(c.fleet, trustedNamespace, []ruleGroup{{Name: "all", Rules: []ruleSpec{spent}}})
		for _, seconds := range [][2]time.Duration{{20, 0}, {60, 25}, {150, 0}, {400, 0}} {
			p := &promtoolTest{interval: prommodel.Duration(seconds[0] * time.Second)}
			for _, namespace := range namespaces[1:] {
				g := randomRecordings(c.random, fmt.Sprint("every", p.interval), namespace)
				g.Offset = prommodel.Duration(seconds[1] * time.Second)
				p.addRules(c.fleet, namespace, []ruleGroup{g})
			}
			tests = append(tests, p)
		}
	}
	withScraping(t, func(c *churn) {
		for i, namespace := range namespaces {
			for replica := range 2 {
				node := fmt.Sprint("node-", 1+(i+replica)%3)
				c.deploy(node, namespace, fmt.Sprint("web-", replica)).serves(c.orders(int64(300+270*i), int64(replica)))
			}
		}
		c.followAlerts(slos)
		for _, p := range tests {
			input := url.Values{"query": {`{__name__=~"orders_total|queue"}[1h]`}}
			samples, _ := dataOf[struct{ Result prommodel.Matrix }](c.all[0], "/api/v1/query", input)
			p.setInput(samples.Result, c.epoch)
			c.expectRecorded(p)
		}
	}, prepare)
	for _, p := range tests {
		p.run(t, promtool)
	}
}

// orders returns the metrics of an application that fails for a few minutes from some second on. Its timestamps suit promtool.
func (c *churn) orders(incident, replica int64) func(time.Duration) string {
	return func(time.Duration) string {
		second := c.second() / inputStep * inputStep
		failed := min(max(0, second-incident), 200) * (9 + replica)
		const text = "orders_total{code=\"200\"} %[2]d %[1]d\norders_total{code=\"500\"} %[3]d %[1]d\nqueue %[4]d %[1]d\n"
		return fmt.Sprintf(text, (c.epoch+second)*1000, 11*second-failed, failed, (second/45+incident)*(3+replica)%11)
	}
}

// followAlerts expects each aggregator's alerts after each evaluation. All aggregators restart on the way.
func (c *churn) followAlerts(p *promtoolTest) {
	const evaluatedAfter = 40 // seconds
	fired := map[prommodel.Fingerprint]bool{}
	firing := 0
	for second := int64(180); second <= rulesEnd; second += 60 {
		c.advance(second + evaluatedAfter)
		for _, a := range c.all {
			active := a.activeAlerts()
			p.expect("ALERTS", second, active)
			firing = 0
			for _, s := range active {
				if s.Metric["alertstate"] == "firing" {
					fired[s.Metric.Fingerprint()] = true
					firing++
				}
			}
		}
		if c.second() == rulesRestart {
			c.restartAggregators()
		}
	}
	if firing == 0 || firing == len(fired) {
		c.t.Errorf("%d alerts have fired, and %d still do; want some of them to resolve", len(fired), firing)
	}
}

// activeAlerts returns the alerts in the form of the metric ALERTS. All rules must be healthy.
func (a *aggregator) activeAlerts() (all prommodel.Vector) {
	for _, r := range a.loadedRules() {
		if r.Health != alert.OK && r.Health != alert.Unknown {
			a.fleet.t.Fatalf("%s is %s: %s", r.Query, r.Health, r.LastError)
		}
		if r.AlertingRule == nil {
			continue
		}
		for _, one := range r.Alerts {
			metric := prommodel.Metric{"__name__": "ALERTS", "alertstate": prommodel.LabelValue(one.State)}
			for name, value := range one.Labels.Map() {
				metric[prommodel.LabelName(name)] = prommodel.LabelValue(value)
			}
			all = append(all, &prommodel.Sample{Metric: metric, Value: 1})
		}
	}
	return all
}

// randomRecordings returns rules that read a namespace's samples and earlier rules. All namespaces use the same names, and
// trusted rules also read the series of teams.
func randomRecordings(random *rand.Rand, prefix, namespace string) ruleGroup {
	g := ruleGroup{Name: prefix + "-" + namespace, Labels: map[string]string{"team": namespace}}
	operands := []string{`queue{job="` + namespace + `/web"}`, `orders_total{code="500", job="` + namespace + `/web"}`}
	// Steps and intervals must divide the epoch, because promtool aligns them to its time 0.
	forms := []string{
		"sum by (pod) (X)", "max by (pod) (X) % 7 > 2", "sum(X > 5) or vector(0)", "sum by (pod) (max_over_time(X[3m]))",
		"count(X offset 90s)", "sum(changes(X[10m]))", "absent(X > 3)", "scalar(count(X) or vector(0)) * 2",
		"sum by (pod) (X) unless sum by (pod) (X offset 1m) > 4", "max(max_over_time(sum(X)[4m:40s]))",
	}
	for i := range 8 {
		name := fmt.Sprint(prefix, ":rule", i)
		operand := operands[random.IntN(len(operands))]
		g.Rules = append(g.Rules, ruleSpec{Record: name, Expr: strings.ReplaceAll(forms[random.IntN(len(forms))], "X", operand)})
		if namespace != trustedNamespace {
			name += `{team="` + namespace + `"}`
		}
		operands = append(operands, name)
	}
	return g
}

// expectRecorded expects the results of random queries for each recorded name.
func (c *churn) expectRecorded(p *promtoolTest) {
	names := map[string]bool{}
	first := int64(0)
	for _, g := range p.groups {
		for _, r := range g.Rules {
			names[r.Record] = true
		}
		if g.Offset > 0 { // promtool records a sample before its time 0, and chains of windows reach far back.
			first = rulesEnd * 2 / 3
		}
	}
	delete(names, "")
	for _, name := range slices.Sorted(maps.Keys(names)) {
		for _, form := range []string{"X", `X{pod!="web-0"} offset 70s`, "sum_over_time(X[7m])", "count_over_time(X[200s:45s])"} {
			// The order of additions differs, and JSON has no NaN.
			query := "round(1e4 * " + strings.ReplaceAll(form, "X", name) + " + 0.123) > -Inf"
			start := first + c.random.Int64N((rulesEnd-first)/2)
			result, _ := c.vectorAt(query, start)
			p.expect(query, start, result)
			c.expectRange(p, query, start, []int64{10, 60, 97, 300}[c.random.IntN(4)])
		}
	}
	p.expect("vector(1)", rulesEnd+60, prommodel.Vector{{Metric: prommodel.Metric{}, Value: 1}}) // promtool evaluates until its last query.
}

// expectRange expects the steps of a range query.
func (c *churn) expectRange(p *promtoolTest, query string, start, step int64) {
	end := min(start+12*step, rulesEnd)
	parameters := url.Values{"query": {query}, "start": {c.at(start)}, "end": {c.at(end)}, "step": {fmt.Sprint(step)}}
	data, _ := dataOf[struct{ Result prommodel.Matrix }](c.all[1], "/api/v1/query_range", parameters)
	bySecond := map[int64]prommodel.Vector{}
	for _, s := range data.Result {
		for _, sample := range s.Values {
			second := sample.Timestamp.Unix() - c.epoch
			bySecond[second] = append(bySecond[second], &prommodel.Sample{Metric: s.Metric, Value: sample.Value})
		}
	}
	for second := start; second <= end; second += step {
		p.expect(query, second, bySecond[second])
	}
}
