package simulated

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	kubelabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/custom-metrics-apiserver/pkg/provider"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// worker returns [requests], a queue of 7 in two series, and values that no autoscaler can use.
func worker(age time.Duration) string {
	return requests(age) + `queue_length{queue="a.b", service="web"} 3
queue_length{queue="a-b", service="web"} 4
hit_ratio NaN
huge 1e300
`
}

func brokenPage(time.Duration) string { return "<html>" }

// deployWorker starts a ready pod that returns [worker], and has its workload as the label app.
func (c *churn) deployWorker(node, namespace, name string) *application {
	a := c.deploy(node, namespace, name)
	a.serves(worker)
	c.edit(a.pod, func(p *core.Pod) {
		p.Labels = map[string]string{"app": targets.WorkloadOf(name)}
		p.Status.Conditions = []core.PodCondition{{Type: core.PodReady, Status: core.ConditionTrue}}
	})
	return a
}

// withWorkers is like [withScraping] at 400 s. shop/web runs on node-1 and node-2, and bank/web on node-3. Each namespace
// records latency:p50.
func withWorkers(t *testing.T, test func(c *churn, second *application)) {
	t.Helper()
	rules := func(c *churn) {
		const median = `histogram_quantile(0.5, sum by (le, pod) (rate(http_request_duration_seconds_bucket[2m])))`
		c.addRules("shop", ruleGroup{Name: "latency", Rules: []ruleSpec{
			{Record: "latency:p50", Expr: median},
			{Record: "latency:all:p50", Expr: strings.Replace(median, "le, pod", "le", 1)},
			{Record: "backlog", Expr: "sum(queue_length)", Labels: map[string]string{"job": "import"}},
		}})
		forged := map[string]string{"pod": "web-0"}
		c.addRules("bank", ruleGroup{Name: "latency", Rules: []ruleSpec{
			{Record: "latency:p50", Expr: "vector(9)", Labels: forged},
			{Record: "queue_length_total", Expr: "vector(9)", Labels: forged},
		}})
	}
	withScraping(t, func(c *churn) {
		c.monitor("bank", "web", `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "honorLabels": true}]}`)
		c.deployWorker("node-1", "shop", "web-0")
		second := c.deployWorker("node-2", "shop", "web-1")
		c.deployWorker("node-3", "bank", "web-0").serves(func(time.Duration) string {
			return `queue_length{namespace="shop", service="web"} 100` + "\nsecret_plans 1\n"
		})
		c.advance(400)
		test(c, second)
	}, rules)
}

// customMetric returns the values, or the error, of a request of the form "NAMESPACE/RESOURCE/OBJECT/METRIC SELECTOR". OBJECT
// is a name or a selector.
func (c *churn) customMetric(request string) string { return c.metricFrom(c.all[0].custom, request) }

// metricFrom is like [churn.customMetric] for any provider. A request of the form "NAMESPACE/METRIC SELECTOR" is for an external metric.
func (c *churn) metricFrom(p provider.MetricsProvider, request string) string {
	path, selector, _ := strings.Cut(request, " ")
	parts := strings.Split(path, "/")
	series, err := kubelabels.Parse(selector)
	if err != nil {
		c.t.Fatal(err)
	}
	if len(parts) == 2 {
		list, err := p.GetExternalMetric(c.t.Context(), parts[0], series, provider.ExternalMetricInfo{Metric: parts[1]})
		if err != nil {
			return "error: " + err.Error()
		}
		return list.Items[0].Value.String()
	}
	info := provider.CustomMetricInfo{GroupResource: schema.ParseGroupResource(parts[1]), Metric: parts[3]}
	objects, err := kubelabels.Parse(parts[2])
	if err != nil {
		c.t.Fatal(err)
	}
	if !objects.Empty() && !strings.Contains(parts[2], "=") {
		v, err := p.GetMetricByName(c.t.Context(), types.NamespacedName{Namespace: parts[0], Name: parts[2]}, info, series)
		if err != nil {
			return "error: " + err.Error()
		}
		return v.DescribedObject.Kind + " " + v.Value.String()
	}
	list, err := p.GetMetricBySelector(c.t.Context(), parts[0], objects, info, series)
	if err != nil {
		return "error: " + err.Error()
	}
	var values []string
	for _, v := range list.Items {
		values = append(values, v.DescribedObject.Name+"="+v.Value.String())
	}
	return strings.Join(values, " ")
}

// wantCustom checks that the result of [churn.customMetric] matches a pattern.
func (c *churn) wantCustom(request, pattern string) {
	c.t.Helper()
	if got := c.customMetric(request); !regexp.MustCompile("^(" + pattern + ")$").MatchString(got) {
		c.t.Errorf("at %d s, %s is %q, want %q", c.second(), request, got, pattern)
	}
}

// wantWorkers checks a counter, a gauge and a recorded quantile of the pods of shop/web. V stands for their true value.
func (c *churn) wantWorkers(pattern string) {
	c.t.Helper()
	for metric, value := range map[string]string{"http_requests": "2", "queue_length": "7", "latency:p50": "550m"} {
		c.wantCustom("shop/pods/app=web/"+metric, strings.ReplaceAll(pattern, "V", value))
	}
}

// watchRates checks for some time that no rate of shop/web is too low.
func (c *churn) watchRates(d time.Duration) {
	c.t.Helper()
	for range d / (5 * time.Second) {
		c.wait(5 * time.Second)
		c.wantCustom("shop/pods/app=web/http_requests", `web-0=2( web-1=2)?`)
		c.wantCustom("shop/services/web/queue_length", "Service 14|error: .*web-1.*")
	}
}

func TestCustomMetrics(t *testing.T) {
	t.Parallel()
	withWorkers(t, func(c *churn, _ *application) {
		c.deployWorker("node-3", "blog", "web-0")
		requests := c.requestsDuring(func() { c.wantWorkers("web-0=V web-1=V") })
		if got := slices.Sorted(maps.Keys(requests)); !slices.Equal(got, []string{"node-1", "node-2"}) {
			t.Errorf("the requests went to %q", got)
		}
		for _, test := range [][2]string{
			{"shop/pods/web-1/http_requests_per_second code=200", "Pod 2"},
			{"shop/pods/web-1/http_request_duration_seconds_count_per_second", "Pod 2"},
			{"shop/pods/web-1/cpu_usage", "Pod 100m"},
			{"shop/pods/web-1/queue_length queue in (a.b, c)", "Pod 3"},
			{"shop/pods/web-1/queue_length queue notin (a.b, c), service, !example.com/zone", "Pod 4"},
			{"shop/services/web/queue_length", "Service 14"},
			{"shop/services//queue_length", "web=14"},
			{"shop/queues.example.com/a-b/queue_length", " 8"},
			{"/namespaces/shop/http_requests", "Namespace 4"},

			{"shop/pods/app=web/hit_ratio", "error: hit_ratio is NaN for the pod web-0, .*"},
			{"shop/pods/app=web/huge", "error: huge is 1e.300 .*"},
			{"shop/pods/app=web/queue_lxngth", `error: no target or recording rule .* did you mean queue_length\?`},
			{"shop/pods/app=web/http_request", "error: .* did you mean http_requests.*"},
			{"shop/pods/app=web/http_requests code=500", `error: there is no series http_requests_total.code="500",.* in the last 2m`},
			{"shop/pods/app=cart/http_requests", `error: no running pod .* "app=cart"`},
			{"blog/pods/app=web/http_requests", "error: the pod web-0 has no target: .*"},
			{"shop/pods/app=web/queue_length size>1", "error: .* cannot compare numbers.*"},
			{"shop/services/app=web/queue_length", "error: only pods .*"},
			{"/nodes/node-1/cpu_usage", "error: .* only for one namespace .*"},
			{"/namespaces//queue_length", "error: .* only for one namespace .*"},

			{"shop/pods/app=web/secret_plan", `error: .* has the metric "secret_plan"`},
			{"shop/pods/app=web/queue_length namespace=bank", "error: .*"},
			{"shop/namespaces/bank/queue_length", "error: .*"},
			{`shop/pods/app=web/x"}or{__name__="up`, "error: no target or recording rule .*"},
		} {
			c.wantCustom(test[0], test[1])
		}
		listed := fmt.Sprint(c.all[0].custom.ListAllMetrics())
		for _, want := range []string{"pods/http_requests(", "namespaces/queue_length ", "pods/latency:p50(", "pods/cpu_usage("} {
			if !strings.Contains(listed, want) {
				t.Errorf("discovery lacks %s: %s", want, listed)
			}
		}
	})
}

func TestCustomMetricsOmitAFailingTarget(t *testing.T) {
	t.Parallel()
	withWorkers(t, func(c *churn, second *application) {
		c.wantCustom("shop/jobs.batch/import/backlog", "Job 14")
		second.serves(brokenPage)
		c.watchRates(35 * time.Second)
		c.wantCustom("shop/jobs.batch/import/backlog", "error: .* web-1 is down.*")
		c.wantWorkers("web-0=V")
		c.watchRates(5 * time.Minute)
		c.wantCustom("shop/pods/web-1/queue_length", "error: .* the target of the pod web-1 is down.*")
		second.serves(worker)
		c.watchRates(3 * time.Minute)
		c.wantWorkers("web-0=V web-1=V")

		c.log("a pod starts slowly", "")
		starting := c.deploy("node-3", "shop", "web-2")
		starting.serves(brokenPage)
		c.wait(70 * time.Second)
		c.wantCustom("shop/services/web/queue_length", "Service 14")
		starting.serves(worker)
		c.wait(time.Minute)
		c.wantCustom("shop/pods/web-2/http_requests", "Pod 2")
		c.wantCustom("shop/pods/web-2/latency:p50", "error: .* too new to fill the window.*")
		c.wantCustom("/namespaces/shop/http_requests", "Namespace .*")
		c.wait(time.Minute)
		c.wantCustom("shop/pods/web-2/http_requests", "Pod 2")

		c.log("a rollout replaces it", "")
		c.deployWorker("node-3", "shop", "web-3")
		c.wait(2 * time.Second)
		c.undeploy(starting)
		for range 20 {
			c.wait(2 * time.Second)
			c.wantCustom("shop/services/web/queue_length", "Service 21|error: .* web-3 has not been scraped yet")
			c.wantCustom("shop/pods/web-3/queue_length", "Pod 7|error: the pod web-3 has not been scraped yet")
		}
		c.wantCustom("shop/services/web/queue_length", "Service 21")

		c.log("a canary never responds", "")
		c.deployWorker("node-3", "shop", "canary-0").serves(brokenPage)
		c.wait(3 * time.Minute)
		c.wantCustom("shop/services/web/queue_length", "error: .* canary-0 is down.*")
	})
}

func TestCustomMetricsWhileNodesFail(t *testing.T) {
	t.Parallel()
	withWorkers(t, func(c *churn, _ *application) {
		c.deployWorker("node-3", "shop", "cart-0").serves(requests)
		c.wait(2 * time.Minute)
		c.update("node-2")
		c.watchRates(4 * time.Minute)
		c.restartAggregators()
		c.wait(15 * time.Second)
		c.wantWorkers("web-0=V web-1=V")

		c.powerOff("node-3")
		for range 10 {
			c.wantWorkers("web-0=V web-1=V")
			c.wantCustom("shop/services/web/queue_length", "Service 14")
			c.wait(10 * time.Second)
		}
		c.powerOff("node-2")
		c.watchRates(50 * time.Second)
		c.setReady("node-2", core.ConditionUnknown)
		c.watchRates(10 * time.Second)
		c.wantWorkers("web-0=V")
		c.edit("shop/web-1", func(p *core.Pod) { p.Status.Conditions = nil })
		c.wait(2 * time.Second)
		c.wantCustom("shop/services/web/queue_length", "Service 7")
	})
}

func TestCustomMetricsAreNeverLowWhenScrapingBegins(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		for i, node := range []string{"node-1", "node-2", "node-3"} {
			c.deployWorker(node, "blog", fmt.Sprint("web-", i))
		}
		c.advance(400)
		c.monitor("blog", "web", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
		for range 35 {
			c.wait(2 * time.Second)
			c.wantCustom("/namespaces/blog/http_requests", "Namespace 6|error: .*")
			c.wantCustom("blog/pods/app=web/http_requests", "(web-.=2 ?)+|error: .*")
		}
		for range 20 {
			c.wait(5 * time.Second)
			c.wantCustom("/namespaces/blog/http_requests", "Namespace 6")
		}
	})
}

func TestCustomMetricsOfATrustedExporter(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		const request = "shop/ingresses.networking.k8s.io/front/connections"
		connections := func(time.Duration) string {
			return `connections{namespace="shop", ingress="front"} 5` + "\n" + `connections{namespace="bank", ingress="front"} 100` + "\n"
		}
		c.monitor(trustedNamespace, "proxy", `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "honorLabels": true}]}`)
		c.deployWorker("node-1", trustedNamespace, "proxy-0").serves(connections)
		second := c.deployWorker("node-2", trustedNamespace, "proxy-1")
		second.serves(connections)
		c.deployWorker("node-3", trustedNamespace, "other-0").serves(brokenPage)
		c.advance(400)
		c.wantCustom(request, "Ingress 10")
		second.serves(brokenPage)
		c.wait(35 * time.Second)
		c.wantCustom(request, "error: connections is unknown, because a target that reports on this namespace is down")
		c.undeploy(second)
		c.wantCustom(request, "Ingress 5")
	})
}
