package simulated

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// ingress is the response of an ingress controller, which reports on two teams.
func ingress(age time.Duration) string {
	const text = `# HELP ingress_requests_total Requests of an Ingress.
# TYPE ingress_requests_total counter
ingress_requests_total{namespace="shop", ingress="web"} %v
ingress_requests_total{namespace="bank", ingress="web"} %v
# HELP ingress_vaults Only the bank has these.
ingress_vaults{namespace="bank"} 1
ingress_reloaded 1
# HELP controller_keys No team has these.
controller_keys 1
`
	return fmt.Sprintf(text, 2*age.Seconds(), 30*age.Seconds())
}

// withShares is like [withScraping]. The untrusted namespace platform shares the series of two ingress controllers, and of
// an exporter on node-3. Two shares have the queue orders. The bank imitates the shared series.
func withShares(t *testing.T, test func(c *churn, exporter *application), prepare ...func(*churn)) {
	t.Helper()
	shares := func(c *churn) {
		c.flags = append(c.flags,
			`--scrape-share={__name__=~"ingress_.+", namespace="platform"} by exported_namespace`,
			`--scrape-share={__name__=~"aws_.+", namespace="platform", queue!="salaries"}`,
			`--scrape-share=aws_depth{namespace="platform", queue="orders"}`,
		)
		for _, namespace := range []string{"platform", "bank"} {
			c.monitor(namespace, "all", `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "honorLabels": true}]}`)
		}
	}
	withScraping(t, func(c *churn) {
		c.deployWorker("node-1", "platform", "controller-0").serves(ingress)
		c.deployWorker("node-2", "platform", "controller-1").serves(ingress)
		exporter := c.deployWorker("node-3", "platform", "cloudwatch-0")
		exporter.serves(fixed(`aws_depth{queue="orders"} 5` + "\n" + `aws_depth{queue="mail"} 2` + "\n" + `aws_depth{queue="salaries"} 100` + "\n"))
		c.deploy("node-1", "shop", "web-0").serves(fixed("aws_limit 3\n"))
		c.deploy("node-2", "bank", "web-0").serves(fixed(`aws_depth{namespace="platform", queue="orders"} 1000` + "\n"))
		test(c, exporter)
	}, append(prepare, shares)...)
}

// getAs returns the response to a caller who may see one namespace.
func (c *churn) getAs(namespace, path string, parameters url.Values) string {
	w := httptest.NewRecorder()
	r := httptest.NewRequestWithContext(query.Within(c.t.Context(), namespace), http.MethodGet, path+"?"+parameters.Encode(), nil)
	c.all[0].ServeHTTP(w, r)
	return w.Body.String()
}

func TestTeamsReadSharedSeries(t *testing.T) {
	t.Parallel()
	for name, lacks := range map[string]roster.Capabilities{"current agents": 0, "an earlier agent": roster.CanComputeQuantiles} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withShares(t, func(c *churn, _ *application) {
				c.nodes["node-3"].lacks = lacks
				c.nodes["node-3"].restart(true)
				testSharedQueries(c)
			})
		})
	}
}

func testSharedQueries(c *churn) {
	c.advance(1500)
	for selector, readable := range map[string]string{
		`ingress_requests_total`:          `ingress_requests_total{exported_namespace="shop"}`,
		`aws_depth`:                       `aws_depth{namespace="platform", queue!="salaries"}`,
		`aws_depth{namespace="platform"}`: `aws_depth{namespace="platform", queue!="salaries"}`,
		`{__name__=~"aws_.+"}`:            `{__name__=~"aws_.+", namespace!="bank", queue!="salaries"}`,
	} {
		for _, form := range []string{"%s", "%s > 1", "count(%s)", "avg by (namespace) (%s)", "sum(last_over_time(%s[5m]))", "count(topk(9, %s))"} {
			got, warnings := c.queryAs("shop", fmt.Sprintf(form, selector), 1400)
			want, _ := c.queryAs("", fmt.Sprintf(form, readable), 1400)
			slices.SortFunc(got, bySeries)
			slices.SortFunc(want, bySeries)
			if len(want) == 0 || !got.Equal(want) || warnings != "" {
				c.t.Errorf("%s of %s is %v with %q, want %v", form, selector, got, warnings, want)
			}
		}
	}

	// The second query of each team reads the cache.
	graph := url.Values{"query": {`round(sum(rate(ingress_requests_total{namespace="platform"}[2m])))`}, "start": {c.at(300)}, "end": {c.at(420)}, "step": {"60"}}
	for range 2 {
		for team, rate := range map[string]string{"shop": `"4"]`, "bank": `"60"]`} {
			if got := c.getAs(team, "/api/v1/query_range", graph); strings.Count(got, rate) != 3 {
				c.t.Errorf("%s gets %s, want three times %s", team, got, rate)
			}
		}
	}

	var metadata string
	for node, paths := range c.requestsDuring(func() { metadata = c.getAs("shop", "/api/v1/metadata", nil) }) {
		if len(paths) > 1 {
			c.t.Errorf("the metadata takes the requests %q to %s, want one", paths, node)
		}
	}
	for text, want := range map[string]bool{"Requests of an Ingress": true, "aws_depth": true, "ingress_vaults": false, "controller_keys": false} {
		if strings.Contains(metadata, text) != want {
			c.t.Errorf("the metadata has %q: got %t, want %t", text, !want, want)
		}
	}
	for _, path := range []string{"/api/v1/targets", "/api/v1/scrape_pools"} {
		if got := c.getAs("shop", path, nil); strings.Contains(got, "platform") {
			c.t.Errorf("%s reveals the exporters: %s", path, got)
		}
	}
}

func bySeries(a, b *prommodel.Sample) int {
	return strings.Compare(a.Metric.String(), b.Metric.String())
}

func TestTeamsUseSharedSeries(t *testing.T) {
	t.Parallel()
	rules := func(c *churn) {
		c.addRules("shop", ruleGroup{Name: "shared", Rules: []ruleSpec{
			{Record: "ingress:rate", Expr: "round(sum by (ingress) (rate(ingress_requests_total[2m])))"},
			{Alert: "Busy", Expr: `ingress:rate == 4`},
			{Alert: "Quiet", Expr: `ingress_requests_total{exported_namespace="shop", ingress="new"} > 0`},
			{Alert: "Deep", Expr: `aws_depth{namespace="platform"} > 4`},
			{Alert: "Gone", Expr: `absent(aws_depth)`},
			{Alert: "OfBank", Expr: `ingress_requests_total{exported_namespace="bank"} > 0`},
			{Alert: "Keys", Expr: `controller_keys{namespace="platform"} > 0`},
			{Alert: "NoReader", Expr: `ingress_reloaded == 0`},
			{Alert: "NoReaderThere", Expr: `ingress_reloaded{namespace="platform"} == 0`},
			{Alert: "Excluded", Expr: `aws_depth{queue="salaries"} > 0`},
			{Alert: "NotYet", Expr: `ingress_vaults > 0`},
			{Alert: "NotYetExported", Expr: `ingress_vaults{exported_namespace="shop"} > 0`},
		}})
	}
	withShares(t, func(c *churn, exporter *application) {
		c.advance(400)
		c.wantRules(map[string]string{
			"Busy": "ok firing", "Quiet": "ok inactive", "Deep": "ok firing", "Gone": "ok inactive",
			"OfBank": "err inactive: scrape.shared", "Keys": "err inactive: scrape.shared",
			"NoReader": "err inactive: scrape.shared", "NoReaderThere": "err inactive: scrape.shared", "Excluded": "ok inactive: scrape.shared",
			"NotYet": "ok inactive: no recent series", "NotYetExported": "ok inactive: no recent series",
		})
		for _, r := range c.all[0].loadedRules() {
			if r.Name == "NotYet" && strings.Contains(r.Warning, "trustedNamespaces") {
				t.Errorf("a shared metric gets advice on trust: %s", r.Warning)
			}
		}
		for _, reader := range []string{"", "shop"} {
			if got, _ := c.queryAs(reader, `ingress:rate{namespace="shop"} == 4`, c.second()); len(got) != 1 {
				t.Errorf("%q gets the recorded series %v, want one", reader, got)
			}
			if got, _ := c.queryAs(reader, `ALERTS{alertname="Deep", namespace="shop", queue="orders"}`, c.second()); len(got) != 1 {
				t.Errorf("%q gets the alerts %v, want one", reader, got)
			}
		}
		testOnlyShopSeesItsRules(c)
		c.wantCustom("shop/namespaces/shop/aws_depth", "Namespace 7")
		c.wantCustom("shop/namespaces/shop/aws_depth queue=salaries", "error: .*")
		c.wantCustom("shop/ingresses.networking.k8s.io/web/ingress_requests", "Ingress 4")
		c.wantCustom("shop/ingresses.networking.k8s.io/web/ingress_requests exported_namespace=bank", "error: .*")
		c.wantCustom("shop/namespaces/shop/controller_keys", "error: no target .*")

		c.deployWorker("node-2", "platform", "gateway-0").serves(fixed(`ingress_reloaded{namespace="shop"} 0` + "\n"))
		c.wait(2 * time.Minute)
		c.wantRules(map[string]string{"NoReader": "ok firing", "NoReaderThere": "ok firing"})

		exporter.serves(brokenPage)
		c.wait(time.Minute)
		c.wantCustom("shop/namespaces/shop/aws_depth", "error: .* a target that reports on this namespace is down")
	}, rules)
}

// The bank reads the same share as shop, but nothing that the rules of shop derive from it.
func testOnlyShopSeesItsRules(c *churn) {
	for _, request := range []struct{ path, query, derived string }{
		{path: "/api/v1/alerts", derived: "Busy"},
		{path: "/api/v1/rules", derived: "Busy"},
		{path: instantPath, query: `ALERTS`, derived: "Busy"},
		{path: instantPath, query: `ingress:rate`, derived: `"web"`},
		{path: instantPath, query: `{__name__=~"ingress:.+", namespace="shop"}`, derived: `"web"`},
	} {
		for reader, want := range map[string]bool{"shop": true, "bank": false} {
			got := c.getAs(reader, request.path, url.Values{"query": {request.query}})
			if strings.Contains(got, request.derived) != want {
				c.t.Errorf("%s finds %s by %s %s: want %t in %.600s", reader, request.derived, request.path, request.query, want, got)
			}
		}
	}
}

func TestMissingSharedTarget(t *testing.T) {
	t.Parallel()
	rules := func(c *churn) {
		c.addRules("shop", ruleGroup{Name: "shared", Rules: []ruleSpec{
			{Alert: "Used", Expr: `ingress_requests_total > 0`},
			{Alert: "Idle", Expr: `rate(ingress_requests_total[2m]) < 1.9`},
		}})
	}
	withShares(t, func(c *churn, _ *application) {
		c.advance(400)
		c.powerOff("node-1")
		c.wait(25 * time.Minute)
		const text = `sum(rate(ingress_requests_total{namespace="platform"}[2m]))`
		if _, warnings := c.queryAs("", text, 500); !strings.Contains(warnings, "controller-0") {
			t.Errorf("an administrator gets the warnings %q, want the target", warnings)
		}
		graph := url.Values{"query": {text}, "start": {c.at(300)}, "end": {c.at(600)}, "step": {"60"}}
		for range 2 { // The second query may read the cache.
			if got := c.getAs("shop", "/api/v1/query_range", graph); !strings.Contains(got, "was not scraped") || strings.Contains(got, "controller") {
				t.Errorf("a team gets %s, want a warning without the target", got)
			}
		}
		if got, _ := c.queryAs("", `ALERTS{alertname="Used", alertstate="firing"}`, c.second()); len(got) != 2 {
			t.Errorf("the firing alerts are %v, want one for each controller", got)
		}
		if got, _ := c.queryAs("", `max_over_time(ALERTS{alertname="Idle"}[25m])`, c.second()); len(got) > 0 {
			t.Errorf("missed scrapes have started %v", got)
		}
	}, rules)
}

func TestAutoscalerReadsItsObjectFromAllExporters(t *testing.T) {
	t.Parallel()
	shares := func(c *churn) {
		c.flags = append(c.flags, `--scrape-share={__name__=~"lb_.+", namespace="edge"}`, `--scrape-share={__name__=~"lb_.+", namespace="platform"}`)
		c.monitor("edge", "all", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
	}
	withShares(t, func(c *churn, _ *application) {
		balancer := func(age time.Duration) string { return strings.ReplaceAll(ingress(age), "ingress_", "lb_") }
		first := c.deployWorker("node-1", "edge", "lb-0")
		first.serves(balancer)
		c.deployWorker("node-2", "platform", "lb-0").serves(balancer)
		c.advance(400)
		const request = "shop/ingresses.networking.k8s.io/web/lb_requests"
		c.wantCustom(request, "Ingress 4")
		c.wantCustom(request+" exported_namespace=bank", "Ingress 60")

		first.serves(brokenPage)
		c.wait(3 * time.Minute)
		c.wantCustom(request, "error: .* a target that reports on this namespace is down")
	}, shares)
}

func TestRefusedMonitorsBesideShares(t *testing.T) {
	t.Parallel()
	withShares(t, func(c *churn, _ *application) {
		for _, namespace := range []string{"shop", "platform"} {
			c.monitor(namespace, "refused", `{"scrapeClass": "default", "selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
		}
		c.advance(400)
		for metric, isComplete := range map[string]bool{"aws_depth": true, "ingress_requests_total": true, "aws_limit": true, "aws_unknown": false} {
			if _, warnings := c.queryAs("shop", metric, 390); (warnings == "") != isComplete {
				t.Errorf("%s has the warnings %q, want complete to be %t", metric, warnings, isComplete)
			}
		}
		c.wantCustom("shop/namespaces/shop/aws_depth", "Namespace 7")
		c.wantCustom("shop/ingresses.networking.k8s.io/web/ingress_requests", "Ingress 4")
		c.wantCustom("shop/namespaces/shop/aws_unknown", "error: .*refuses the PodMonitor shop/refused.*|error: .*shared with you.*")
	})
}

func TestReasonOfAMissedSharedTargetIsHidden(t *testing.T) {
	t.Parallel()
	withShares(t, func(c *churn, _ *application) {
		c.advance(300)
		c.monitor("platform", "all", `{"podMetricsEndpoints": [{"port": "http", "authorization": {"credentials": {"name": "token", "key": "value"}}}]}`)
		c.advance(400)
		_, all := c.queryAs("", `sum(aws_depth{namespace="platform"})`, 390)
		_, ofTeam := c.queryAs("shop", `sum(aws_depth{namespace="platform"})`, 390)
		for _, secret := range []string{"no such Secret", "platform/"} {
			if !strings.Contains(all, secret) || strings.Contains(ofTeam, secret) {
				t.Errorf("only an administrator should get %q: %q, %q", secret, all, ofTeam)
			}
		}
		if !strings.Contains(ofTeam, "shared with you was not scraped") {
			t.Errorf("a team gets the warnings %q, want the missed scrapes", ofTeam)
		}
	})
}

func TestTypoInASharedMonitorWarnsTeamsAndHoldsAlerts(t *testing.T) {
	t.Parallel()
	const broken = `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "honorLabels": true, "relabelings": [{"regex": "(", "targetLabel": "x"}]}]}`
	withShares(t, func(c *churn, _ *application) {
		c.advance(300)
		c.monitor("platform", "all", broken)
		c.advance(500)
		if got, warnings := c.queryAs("shop", `sum(aws_depth)`, 490); warnings == "" {
			t.Errorf("the shared series are %v without a warning", got)
		}
		if got, warnings := c.queryAs("shop", `sum(aws_limit)`, 490); len(got) != 1 || warnings != "" {
			t.Errorf("the team's own series are %v with %q", got, warnings)
		}
		if got, _ := c.queryAs("", `ALERTS{alertname="Deep", alertstate="firing"}`, 490); len(got) != 1 {
			t.Errorf("the firing alerts are %v, want one", got)
		}
	}, evaluating(t, `{alert: Deep, expr: 'aws_depth{queue="salaries"} > 50'}`))
}
