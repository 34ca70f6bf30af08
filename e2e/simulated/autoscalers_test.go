package simulated

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	autoscaling "k8s.io/api/autoscaling/v2"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
)

// autoscale adds or replaces an autoscaler in the namespace shop. metric is an element of its metrics, in YAML.
func (c *churn) autoscale(name string, replicas int32, metric string) {
	c.t.Helper()
	c.autoscaleIn("shop", name, replicas, metric)
}

// autoscaleIn is like [churn.autoscale] for any namespace. The autoscaler scales the StatefulSet of its own name.
func (c *churn) autoscaleIn(namespace, name string, replicas int32, metric string) {
	c.t.Helper()
	a := &autoscaling.HorizontalPodAutoscaler{ObjectMeta: c.oldInShop(name)}
	a.Namespace = namespace
	a.Spec.ScaleTargetRef = autoscaling.CrossVersionObjectReference{Kind: "StatefulSet", Name: name}
	a.Spec.MaxReplicas = 20
	a.Status.CurrentReplicas = replicas
	if err := yaml.UnmarshalStrict([]byte("["+metric+"]"), &a.Spec.Metrics); err != nil {
		c.t.Fatal(err)
	}
	c.create(a)
	c.wait(time.Second)
}

// misnamed has metrics whose names contradict their types. Its counters rise by 2 a second.
func misnamed(age time.Duration) string {
	return fmt.Sprintf(`# TYPE proxy_requests counter
proxy_requests %[1]v
# TYPE latency_seconds summary
latency_seconds_count %[1]v
# TYPE jobs_total gauge
jobs_total 5
# TYPE sessions_total gauge
sessions_total 9
# TYPE sessions gauge
sessions 3
# TYPE thread_count gauge
thread_count 8
# TYPE GPU_UTIL gauge
GPU_UTIL{namespace="shop", pod="trainer-0", gpu="0"} 40
GPU_UTIL{namespace="shop", pod="trainer-0", gpu="1"} 20
untyped_total %[1]v
untyped_count 6
tasks_total %[1]v
tasks{queue="orders"} 1000
`, 5e6+2*age.Seconds())
}

func TestAutoscalersGetRightValues(t *testing.T) {
	t.Parallel()
	rules := func(c *churn) {
		c.addRules("shop", ruleGroup{Name: "proxy", Rules: []ruleSpec{
			{Record: "pod:requests", Expr: "sum by (pod) (proxy_requests)"},
			{Record: "all:requests", Expr: "sum(proxy_requests)"},
			{Record: "merged:requests_total", Expr: "sum(proxy_requests)"},
			{Record: "pod:requests:again", Expr: "pod:requests"},
			{Record: "pod:requests_total", Expr: "sum by (pod) (rate(proxy_requests[1m]))"},
		}})
	}
	withScraping(t, func(c *churn) {
		const everyPod = `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`
		c.deployWorker("node-1", "shop", "proxy-0").serves(misnamed)
		c.deployWorker("node-2", "shop", "trainer-0").serves(func(time.Duration) string { return "epochs 1\n" })
		c.monitor("gpu", "exporter", everyPod)
		c.deployWorker("node-3", "gpu", "exporter-0").serves(func(time.Duration) string { return `FB_USED{namespace="shop", pod="trainer-0"} 1` + "\n" })
		c.monitor("blog", "first", everyPod)
		c.monitor("blog", "second", everyPod)
		c.deployWorker("node-1", "blog", "web-0")
		c.deployWorker("node-2", "blog", "web-1")
		for range 45 { // The type is unknown at first.
			c.wait(2 * time.Second)
			c.wantCustom("shop/proxy_requests", "2|error: .*")
		}
		c.advance(400)
		for _, test := range [][2]string{
			{"shop/pods/proxy-0/proxy_requests", "Pod 2"},
			{"shop/pods/proxy-0/proxy_requests_per_second", "Pod 2"},
			{"shop/pods/proxy-0/latency_seconds_count", "Pod 2"},
			{"shop/pods/proxy-0/jobs", "Pod 5"},
			{"shop/pods/proxy-0/jobs_total", "Pod 5"},
			{"shop/pods/proxy-0/sessions", "Pod 3"},
			{"shop/pods/proxy-0/thread_count", "Pod 8"},
			{"shop/pods/proxy-0/untyped", "Pod 2"},
			{"shop/pods/proxy-0/untyped_total", "Pod 2"},
			{"shop/pods/proxy-0/untyped_count", "Pod 6"},
			{"shop/pods/proxy-0/sessions_total_per_second", "Pod 0"},
			{"shop/pods/proxy-0/GPU_UTIL_per_second", "error: GPU_UTIL is a gauge, which has no rate.*"},
			{"shop/pods/proxy-0/pod:requests", "Pod 2"},
			{"shop/pods/proxy-0/pod:requests:again", "Pod 2"},
			{"shop/pods/proxy-0/pod:requests_total", "Pod 2"},
			{"shop/all:requests", "error: all:requests is a sum of counters, .*"},
			{"shop/merged:requests_total_per_second", "2"},

			{"blog/pods/app=web/queue_length", "web-0=7 web-1=7"},
			{"blog/pods/app=web/http_requests", "web-0=2 web-1=2"},
			{"blog/services/web/queue_length", "Service 14"},
			{"blog/queue_length queue=a.b", "6"},

			{"shop/gpu_util", "60"},
			{"shop/gpu_util gpu=1", "20"},
			{"shop/gpu_util gpu=2", "error: there is no series GPU_UTIL.*"},
			{"shop/gpu_util pod=trainer-0", "error: the series of GPU_UTIL have the label exported_pod .*"},
			{"shop/tasks", "2"},
			{"shop/tasks queue=orders", "1k"},
			{"shop/queue_length", "error: no target or recording rule .*"},
			{"shop/queue_length namespace=blog", "error: .*"},

			{"shop/pods/app=trainer/GPU_UTIL", "error: the series of GPU_UTIL have the label exported_pod instead of pod; set honorLabels.*"},
			{"shop/pods/app=trainer/FB_USED", `error: another namespace has series of FB_USED with exported_namespace="shop".*`},
			{"shop/fb_used", `error: another namespace has series of FB_USED .*`},
			{"blog/fb_used", "error: no target or recording rule .*"},
		} {
			c.wantCustom(test[0], test[1])
		}
	}, rules)
}

func TestManualsRulesForAutoscalersWorkForIdlePods(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../docs/autoscaling.md")
	if err != nil {
		t.Fatal(err)
	}
	var rules []ruleSpec
	for _, match := range regexp.MustCompile(`- record: (\S+)\n +expr: (.+)`).FindAllStringSubmatch(string(manual), -1) {
		rules = append(rules, ruleSpec{Record: match[1], Expr: match[2]})
	}
	withScraping(t, func(c *churn) {
		checkouts := func(age time.Duration) string { return strings.ReplaceAll(requests(age), `code="200"`, `path="/cart"`) }
		c.deployWorker("node-1", "shop", "web-0").serves(checkouts)
		c.deployWorker("node-2", "shop", "web-1").serves(func(time.Duration) string { return checkouts(time.Minute) })
		c.deployWorker("node-3", "shop", "web-2").serves(func(time.Duration) string { return "threads 1\n" })
		c.deployWorker("node-3", "shop", "web-3").serves(brokenPage)
		c.advance(400)
		c.wantCustom("shop/pods/app=web/pod:latency:p95", "web-0=955m web-1=0 web-2=0")
		c.wantCustom("shop/pods/app=web/pod:checkouts:rate2m", "web-0=2 web-1=0 web-2=0")

		c.deployWorker("node-1", "shop", "web-4").serves(checkouts)
		for range 24 {
			c.wait(10 * time.Second)
			c.wantCustom("shop/pods/web-4/pod:checkouts:rate2m", "Pod 2|error: .*")
		}
		c.wantCustom("shop/pods/web-4/pod:checkouts:rate2m", "Pod 2")
	}, func(c *churn) { c.addRules("shop", ruleGroup{Name: "autoscaling", Rules: rules}) })
}

func startContainer(p *core.Pod) {
	running := core.ContainerState{Running: &core.ContainerStateRunning{StartedAt: metav1.Now()}}
	p.Status.ContainerStatuses = []core.ContainerStatus{{Name: "app", State: running}}
}

func TestAutoscalersAreNotMisledByYoungPods(t *testing.T) {
	t.Parallel()
	withWorkers(t, func(c *churn, second *application) {
		for range 2 {
			c.log("a StatefulSet replaces a pod", "")
			c.edit("shop/web-1", func(p *core.Pod) { p.OwnerReferences = ownedBy("web-1", "StatefulSet", "web").OwnerReferences })
			c.undeploy(second)
			second = c.deployWorker("node-2", "shop", "web-1")
			c.edit("shop/web-1", startContainer)
			for range 50 {
				c.wait(3 * time.Second)
				c.wantCustom("shop/services/web/queue_length", "Service 14|error: .* web-1 has not been scraped yet")
				c.wantCustom("shop/pods/web-1/http_requests", "Pod 2.*|error: .*")
				c.wantCustom("shop/pods/web-1/cpu_usage", "Pod 1\\d\\dm|error: .* too new to have a rate")
			}
			c.wantWorkers("web-0=V web-1=V")
		}

		c.log("a pod is added", "")
		c.deployWorker("node-3", "shop", "web-2")
		c.edit("shop/web-2", startContainer)
		for range 8 {
			c.wait(5 * time.Second)
			c.wantCustom("shop/latency:all:p50", "550m")
		}
		for range 20 {
			c.wait(5 * time.Second)
			c.wantCustom("shop/pods/web-2/cpu_usage", "Pod 100m")
		}
	})
}

func TestMissingDataDoesNotBlockScalingUp(t *testing.T) {
	t.Parallel()
	withWorkers(t, func(c *churn, second *application) {
		const queue = `{external: {metric: {name: queue_length}, target: {type: AverageValue, averageValue: %v}}}`
		const object = `{object: {describedObject: {kind: %s, name: %s}, metric: {name: "%s"}, target: {type: AverageValue, averageValue: %v}}}`
		var scrapes atomic.Int64
		second.serves(func(age time.Duration) string {
			if scrapes.Add(1)%2 == 0 {
				return brokenPage(age)
			}
			return worker(age)
		})
		c.autoscale("requests", 2, fmt.Sprintf(object, "Namespace", "shop", "http_requests", 1))
		c.autoscale("queue", 2, fmt.Sprintf(queue, 5))
		c.autoscale("other", 9, fmt.Sprintf(object, "Service", "cart", "queue_length", 1000))
		for range 20 {
			c.wait(10 * time.Second)
			c.wantCustom("/namespaces/shop/http_requests", `Namespace ([234]|[23]\d{3}m)`)
			c.wantCustom("shop/queue_length", "7|14")
		}

		second.serves(brokenPage)
		c.wait(35 * time.Second)
		c.wantCustom("shop/queue_length", "7")
		c.wantCustom("shop/queue_length queue=a.b", "error: .* web-1 is down.*")
		c.autoscale("queue", 3, fmt.Sprintf(queue, 5))
		c.wantCustom("shop/queue_length", "error: .* web-1 is down.*")

		c.autoscale("backlog", 2, fmt.Sprintf(object, "Job", "import", "backlog", 5))
		c.wait(time.Minute)
		c.wantCustom("shop/jobs.batch/import/backlog", "Job 7")
		c.autoscale("latency", 1, `{external: {metric: {name: "latency:p50"}, target: {type: Value, value: 1m}}}`)
		c.wantCustom("shop/latency:p50", "error: .* web-1 is down.*")

		second.serves(func(age time.Duration) string { return worker(age) + "queue_length{queue=\"idle\"} NaN\nload 0.0004\n" })
		c.autoscale("pods", 2, `{pods: {metric: {name: queue_length}, target: {type: AverageValue, averageValue: 5}}}`)
		c.wait(2 * time.Minute)
		c.wantCustom("shop/pods/app=web/queue_length", "web-0=7 web-1=7")
		c.wantCustom("shop/pods/web-1/queue_length", "error: .* one of its series is NaN .*")
		c.wantCustom("shop/pods/web-1/load", "Pod 400u")
	})
}

func TestUnreadyBrokerIsMissingFromAQueue(t *testing.T) {
	t.Parallel()
	withWorkers(t, func(c *churn, second *application) {
		c.undeploy(second)
		second = c.deploy("node-2", "shop", "web-1")
		second.serves(brokenPage)
		c.edit("shop/web-1", func(p *core.Pod) { p.OwnerReferences = ownedBy("web-1", "StatefulSet", "web").OwnerReferences })
		for range 30 {
			c.wait(10 * time.Second)
			c.wantCustom("shop/queue_length", "error: .* web-1 .*")
		}
		c.wantCustom("shop/http_requests", "2")
		second.serves(fixed("uptime_seconds 1\n"))
		c.wait(time.Minute)
		c.wantCustom("shop/queue_length", "error: .* web-1 has no such series, and its pod is not ready.*")
		second.serves(worker)
		c.wait(time.Minute)
		c.wantCustom("shop/queue_length", "14")

		c.undeploy(second)
		c.create(&apps.StatefulSet{ObjectMeta: c.oldInShop("web"), Spec: apps.StatefulSetSpec{Replicas: new(int32(2))}})
		const queue = `{external: {metric: {name: queue_length}, target: {type: AverageValue, averageValue: 50}}}`
		c.autoscaleIn("bank", "web", 2, queue)
		c.wait(20 * time.Minute)
		c.wantCustom("shop/queue_length", "error: .* the pod web-1 of the StatefulSet web does not run")
		c.wantCustom("shop/queue_length pod=web-0", "7")
		c.autoscale("web", 2, queue)
		c.wantCustom("shop/queue_length", "7")
	})
}

func TestOwnTargetsDoNotHideSharedSeries(t *testing.T) {
	t.Parallel()
	withShares(t, func(c *churn, _ *application) {
		own := c.deployWorker("node-1", "shop", "queue-0")
		own.serves(fixed(`aws_depth{queue="mine"} 1` + "\n"))
		c.advance(400)
		c.wantCustom("shop/aws_depth", "1")
		c.wantCustom("shop/aws_depth queue=orders", "5")
		c.wantCustom("shop/ingress_requests ingress=typo", "error: there is no series .*")

		unrelated := c.deployWorker("node-2", "shop", "other-0")
		for i := range 40 {
			c.wait(5 * time.Second)
			c.wantCustom("shop/ingress_requests", "4")
			if i == 0 {
				c.undeploy(unrelated)
			}
		}

		own.serves(fixed(`aws_depth{queue="mail"} 900` + "\n"))
		c.wait(time.Minute)
		c.undeploy(own)
		c.restartAggregators()
		c.wait(20 * time.Minute)
		c.wantCustom("shop/aws_depth queue=mail", "error: .* own series have ended .*")
		c.wantCustom("shop/aws_depth queue=mail,namespace=platform", "2")
		c.wantCustom("shop/aws_depth queue=orders", "5")
	})
}

func TestOldGaugeIsNoLowerBound(t *testing.T) {
	t.Parallel()
	withWorkers(t, func(c *churn, second *application) {
		second.serves(func(time.Duration) string { return "queue_length 1000\n" })
		c.autoscale("queue", 2, `{external: {metric: {name: queue_length}, target: {type: AverageValue, averageValue: 5}}}`)
		c.autoscale("backlog", 2, `{external: {metric: {name: backlog}, target: {type: AverageValue, averageValue: 5}}}`)
		c.autoscale("pods", 2, `{pods: {metric: {name: queue_length}, target: {type: AverageValue, averageValue: 5}}}`)
		c.wait(2 * time.Minute)
		c.wantCustom("shop/queue_length", "1007")
		c.nodes["node-2"].terminate()
		c.wait(2 * time.Minute)
		c.wantCustom("shop/queue_length", "7")
		c.wantCustom("shop/backlog", "error: .*web-1.*")
		c.wantCustom("shop/pods/app=web/queue_length", "web-0=7")
	})
}

// All namespaces share a round, which may take longer than a query may.
func TestSlowRoundFailsNoAutoscaler(t *testing.T) {
	t.Parallel()
	withWorkers(t, func(c *churn, _ *application) {
		c.flags = append(c.flags, "--node-timeout=20s")
		c.restartAggregators()
		c.wait(time.Minute)
		poll := func() {
			for request, want := range map[string]string{"shop/queue_length": "14", "bank/secret_plans": "1"} {
				if got := c.metricFrom(c.all[0].polled, request); got != want {
					t.Errorf("at %d s, %s is %q, want %q", c.second(), request, got, want)
				}
			}
		}
		poll()
		n := c.nodes["node-3"]
		n.answering(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == eval.Path {
				time.Sleep(7 * time.Second)
			}
			n.handler.ServeHTTP(w, r)
		})
		for range 4 {
			c.wait(15 * time.Second)
			poll()
		}
		n.answering(nil)
		c.wait(15 * time.Second)
	})
}

func TestExternalMetricOfOneRemoteTarget(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		healthy := c.startExporter()
		healthy.serves(func(time.Duration) string { return "backlog 0\n" })
		broken := c.startExporter()
		broken.serves(brokenPage)
		const target = `{"targets": [%q], "labels": {"namespace": "shop", "queue": %q}}`
		spec := fmt.Sprintf(`{"jobName": "queues", "staticConfigs": [`+target+`, `+target+`]}`, healthy.address, "orders", broken.address, "mail")
		c.setMonitor(&monitor.Object{Kind: monitor.ScrapeConfig, Namespace: trustedNamespace, Name: "queues", Spec: spec})
		c.advance(400)
		c.wantCustom("shop/backlog queue=orders", "0")
		c.wantCustom("shop/backlog queue=mail", "error: .* a target of the job queues is down.*")
		c.wantCustom("shop/backlog", "error: .* a target of the job queues is down.*")
		c.wantCustom("bank/backlog queue=orders", "error: .*")
	})
}

func TestPollsSendNoRequests(t *testing.T) {
	t.Parallel()
	withWorkers(t, func(c *churn, second *application) {
		polls := map[string]string{
			"shop/pods/app=web/http_requests": "web-0=2 web-1=2",
			"shop/pods/app=web/latency:p50":   "web-0=550m web-1=550m",
			"shop/pods/app=web/cpu_usage":     "web-0=100m web-1=100m",
			"shop/services/web/queue_length":  "Service 14",
			"shop/queue_length queue=a-b":     "8",
			"bank/secret_plans":               "1",
		}
		poll := func() {
			for request, want := range polls {
				if got := c.metricFrom(c.all[0].polled, request); got != want {
					t.Errorf("at %d s, %s is %q, want %q", c.second(), request, got, want)
				}
			}
		}
		// requestsOfAMinute returns the requests to node-1, while it calls each in every slot.
		requestsOfAMinute := func(each func()) (count int) {
			for range 4 {
				count += len(c.requestsDuring(func() { c.wait(15 * time.Second) })["node-1"])
				if requests := c.requestsDuring(each); len(requests) > 0 {
					t.Errorf("at %d s, the polls have sent %v", c.second(), requests)
				}
			}
			return count
		}
		idle := requestsOfAMinute(func() {})
		poll()
		for range 3 {
			if got := requestsOfAMinute(poll); got != idle+4 {
				t.Errorf("at %d s, node-1 has received %d requests in a minute, and %d without autoscalers", c.second(), got, idle)
			}
		}

		c.undeploy(second)
		if got := c.metricFrom(c.all[0].polled, "shop/pods/app=web/http_requests"); got != "web-0=2" {
			t.Errorf("after the deletion of web-1, the pods have %q", got)
		}
		c.wait(20 * time.Second)
		if got := c.metricFrom(c.all[0].polled, "shop/services/web/queue_length"); got != "Service 7" {
			t.Errorf("20 s later, the Service has %q", got)
		}

		c.wait(150 * time.Second)
		if got := requestsOfAMinute(func() {}); got != idle {
			t.Errorf("after the last poll, node-1 has received %d requests in a minute, and %d before the first", got, idle)
		}
	})
}

func TestRollingUpdateDoesNotLowerARate(t *testing.T) {
	t.Parallel()
	const replicas, perReplica = 10, 2
	withScraping(t, func(c *churn) {
		var pods []*application
		for i := range replicas {
			pods = append(pods, c.deployWorker("node-1", "shop", fmt.Sprint("web-bbbbbbbb-xxxx", i)))
		}
		c.autoscale("web", replicas, fmt.Sprintf(`{external: {metric: {name: http_requests}, target: {type: AverageValue, averageValue: %d}}}`, perReplica))
		c.advance(400)
		c.wantCustom("shop/http_requests", "20")
		for step := range 5 * replicas {
			if step < replicas {
				c.undeploy(pods[step])
				c.deployWorker("node-2", "shop", fmt.Sprint("web-cccccccc-xxxx", step))
			}
			c.wait(5 * time.Second)
			if text := c.customMetric("shop/http_requests"); !strings.HasPrefix(text, "error: ") {
				quantity := resource.MustParse(text)
				if got := proposal(quantity.AsApproximateFloat64(), perReplica, replicas); got < replicas {
					t.Errorf("at %d s, the rate is %s, which leads to %d replicas", c.second(), text, got)
				}
			}
		}
		c.wantCustom("shop/http_requests", "20")
	})
}
