package simulated

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const (
	withSecret = `{"podMetricsEndpoints": [{"port": "http", "tlsConfig": {"ca": {"secret": {"name": "ca", "key": "ca"}}}}]}`
	withOAuth  = `{"podMetricsEndpoints": [{"port": "http", "oauth2": {"tokenUrl": "x"}}]}`
)

// addStack adds objects like those of kube-prometheus-stack 88.5.3 that Rollcall cannot use, with the flags of the recipe replace.
func (c *churn) addStack() {
	c.flags = append(c.flags, "--alert-prometheus-rules", "--alert-twins=stack", "--scrape-annotations=false")
	c.setMonitor(&monitor.Object{Kind: monitor.PodMonitor, Namespace: trustedNamespace, Name: "operator", Spec: withSecret, Replaced: true})
	c.ruleObjects = append(c.ruleObjects, rule.Object{Namespace: trustedNamespace, Name: "stack", OfStack: true, Spec: []byte(`{"groups": [
		{"name": "kube-state-metrics", "rules": [{"alert": "Shards", "expr": "kube_state_metrics_total_shards{job='kube-state-metrics'} > 1"}]},
		{"name": "node-exporter", "rules": [{"alert": "Units", "expr": "node_systemd_unit_state{job='node-exporter'} == 1"}]},
		{"name": "etcd", "rules": [{"alert": "Leader", "expr": "etcd_server_has_leader == 0"}]}]}`)})
}

// addUnusable adds the monitors and rules of users. Those named waiting lack only series that may still appear.
func (c *churn) addUnusable() {
	c.monitor("blog", "web", withSecret)
	c.monitor(trustedNamespace, "ingress", `{"podMetricsEndpoints": [{"port": "http"}]}`)
	c.addAlerts("shop", "dead", "1m", "kube_node_info", "kube_node_created", "up == 0")
	c.addAlerts("shop", "foreign", "1m", "absent(up{job='monitoring/ingress'})")
	c.addAlerts("shop", "waiting", "1m", "rate(errors_total[5m]) > 0")
	c.addAlerts("blog", "waiting", "1m", "http_requests_total > 0", "http_requests_total{job='shop/web'} > 0")
}

// addAlerts adds a PrometheusRule with an alerting rule for each expression.
func (c *churn) addAlerts(namespace, name, interval string, exprs ...string) {
	var rules []string
	for i, expr := range exprs {
		rules = append(rules, fmt.Sprintf(`{"alert": "Rule%d", "expr": %q}`, i, expr))
	}
	spec := fmt.Appendf(nil, `{"groups": [{"name": "g", "interval": %q, "rules": [%s]}]}`, interval, strings.Join(rules, ", "))
	c.ruleObjects = append(c.ruleObjects, rule.Object{Namespace: namespace, Name: name, Spec: spec})
}

// deployUnusable starts the pods of [churn.addStack] and [churn.addUnusable].
func (c *churn) deployUnusable() {
	c.deploy("node-2", trustedNamespace, "ingress")
	c.deploy("node-2", "blog", "web")
	c.deploy("node-3", "shop", "b")
}

// unusableAlerts returns an aggregator's alerts about monitors and rules, by "KIND/NAMESPACE/NAME STATE".
func (a *aggregator) unusableAlerts(namespace string) map[string]alerts.Alert {
	list, _ := dataOf[alerts.List](a, "/api/v1/alerts", url.Values{"namespace": {namespace}})
	found := map[string]alerts.Alert{}
	for _, one := range list.Alerts {
		if slices.Contains([]string{"RollcallMonitorRefused", "RollcallRulesNotEvaluated"}, one.Labels.Get("alertname")) {
			found[string(one.Object.Kind)+"/"+one.Object.Namespace+"/"+one.Object.Name+" "+string(one.State)] = one
		}
	}
	return found
}

// wantUnusable checks the keys of [aggregator.unusableAlerts] in all aggregators, and returns the alerts of the first.
func (c *churn) wantUnusable(namespace string, want ...string) map[string]alerts.Alert {
	c.t.Helper()
	slices.Sort(want)
	for _, a := range c.all {
		if got := slices.Sorted(maps.Keys(a.unusableAlerts(namespace))); !slices.Equal(got, want) {
			c.t.Errorf("at %d s, got the alerts %q, want %q", c.second(), got, want)
		}
	}
	return c.all[0].unusableAlerts(namespace)
}

func (c *churn) wantDescription(a alerts.Alert, start string) {
	c.t.Helper()
	if got := a.Annotations.Get("description"); !strings.HasPrefix(got, start) {
		c.t.Errorf("got the description %q, want %q", got, start)
	}
}

// checkUnusable checks that only the users' objects have alerts, once those are due.
func (c *churn) checkUnusable() {
	const refused, dead, foreign = "PodMonitor/blog/web firing", "PrometheusRule/shop/dead firing", "PrometheusRule/shop/foreign firing"
	const lacking = "err inactive: does not have this metric"
	c.wantRules(map[string]string{"Shards": lacking, "Units": lacking})
	all := c.wantUnusable("", refused, dead, foreign)
	c.wantDescription(all[refused], "Rollcall refuses PodMonitor blog/web. Reason: no such Secret.")
	c.wantDescription(all[dead], "Rollcall does not evaluate 2 of the rules of PrometheusRule shop/dead. Rule0: the rule needs kube_node_info")

	object := state.Ref{Kind: state.KindPrometheusRule, Namespace: "shop", Name: "dead"}
	c.all[0].silences.Set(object, []silence.Silence{{ID: "a", Object: object}})
	ofShop := c.wantUnusable("shop", dead, foreign)
	if ofShop[dead].Silence == nil || ofShop[foreign].Silence != nil {
		c.t.Errorf("got the silences %v and %v, want only the first", ofShop[dead].Silence, ofShop[foreign].Silence)
	}
}

func TestAlertsAboutUnusableObjectsOutlastAnOutage_Slow(t *testing.T) {
	testenv.Slow(t, "simulates more than an hour")
	t.Parallel()
	const refused, dead = "PodMonitor/blog/web firing", "PrometheusRule/blog/dead firing"
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "blog", "web")
		c.advance(2300)
		first := c.wantUnusable("", refused, dead)

		// The reason changes, and another monitor is refused. Its alert would start during the outage.
		c.monitor("blog", "web", withOAuth)
		c.monitor("blog", "new", withOAuth)
		c.wait(10 * time.Minute)
		c.setAPIDown(true)
		c.wait(12 * time.Minute)
		c.wantUnusable("", refused, dead, "PodMonitor/blog/new pending")
		c.setAPIDown(false)
		c.wait(4 * time.Minute)
		c.wantUnusable("", refused, dead, "PodMonitor/blog/new firing")

		// The new monitor is repaired. The new aggregators first evaluate the rule at 4800 s.
		c.monitor("blog", "new", `{"podMetricsEndpoints": [{"port": "http"}]}`)
		c.restartAggregators()
		c.advance(4790)
		last := c.wantUnusable("", refused, dead)
		c.wantDescription(last[refused], `Rollcall refuses PodMonitor blog/web. Reason: the field "oauth2" is not supported; use authorization`)
		for key, a := range last {
			if !a.ActiveAt.Equal(first[key].ActiveAt) {
				t.Errorf("%s began at %v, and again at %v", key, first[key].ActiveAt, a.ActiveAt)
			}
		}
	}, (*churn).addStack, func(c *churn) {
		c.monitor("blog", "web", withSecret)
		c.addAlerts("blog", "dead", "20m", "kube_node_info")
	})
}
