package simulated

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
)

// wantRouted checks the complete result of a query, and the agents that receive it.
func (c *churn) wantRouted(query string, want float64, wantAgents string) {
	c.t.Helper()
	requests := c.requestsDuring(func() {
		if got, warnings := c.vectorAt(query, c.second()); len(got) != 1 || float64(got[0].Value) != want || len(warnings) > 0 {
			c.t.Errorf("at %d s, %s is %v with %q, want %v", c.second(), query, got, warnings, want)
		}
	})
	if got := strings.Join(slices.Sorted(maps.Keys(requests)), " "); got != wantAgents {
		c.t.Errorf("at %d s, %s went to %q, want %q", c.second(), query, got, wantAgents)
	}
}

func TestQueryOfPodsGoesOnlyToTheNodesOfTheirWorkloads(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "web-0")
		c.deploy("node-1", "shop", "web-1")
		c.deploy("node-2", "shop", "cart-0")
		c.deploy("node-2", "shop", "cart-1")
		c.wait(7 * time.Minute)
		c.wantRouted(`count(http_requests_total{pod="web-1"})`, 1, "node-1")
		c.wantRouted(`count(http_requests_total{pod=~"cart-0|cart-1"})`, 2, "node-2")
		c.wantRouted(`count(http_requests_total{pod!~"cart-0|cart-2"})`, 3, "node-1 node-2")
		c.wantRouted(`count(http_requests_total{pod=~"cart-0|w.*"})`, 3, "node-1 node-2")
	})
}

func TestQueryGoesOnlyToTheNodesOfItsTargets(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		const current, past = "count(http_requests_total)", "count(last_over_time(http_requests_total[25m]))"
		first := c.deploy("node-1", "shop", "web-0")
		c.wait(10 * time.Minute)
		c.wantRouted(current, 1, "node-1")
		c.undeploy(first)
		c.deploy("node-2", "shop", "web-1")
		c.wait(40 * time.Second)
		c.wantRouted(current, 1, "node-1 node-2")

		c.wait(18 * time.Minute)
		c.wantRouted(current, 1, "node-2")
		c.wantRouted(past, 2, "node-1 node-2")
		c.deploy("node-3", "shop", "web-2")
		c.wait(40 * time.Second)
		c.wantRouted(past, 3, "node-1 node-2 node-3")
		c.wait(10 * time.Minute)
		c.wantRouted(past, 2, "node-2 node-3")
	})
}

// viewRequests has the requests of the page's views of a workload, a pod and a node, in each of their forms.
func (c *churn) viewRequests(window int64) map[string][]string {
	const web, pod = "workload=Deployment/web", "web-cccccccc-xxx20"
	const ofPods = `{namespace="shop", pod=~"web-bbbbbbbb-xxx10|` + pod + `"}`
	in := fmt.Sprint("window=", window)
	chart := func(text string) string {
		now := time.Now().Unix()
		return fmt.Sprintf("query_range?query=%s&start=%d&end=%d&step=%d", url.QueryEscape(text), now-window, now, window/120)
	}
	return map[string][]string{
		"workload": {
			"workload/shop/Deployment/web?" + in, "problem/shop?" + web, "health/shop?cached=true&" + web, "event/shop?" + web + "&" + in,
			"top/pods?namespace=shop&step=600&sort=memory&by=peak&limit=100&" + web + "&" + in,
			"growth?pods=shop/" + pod, "volume/shop?pods=shop/" + pod,
			chart(`max(kube_deployment_spec_replicas{namespace="shop", deployment="web"})`),
			chart("sum(rate(container_cpu_usage_seconds_total" + ofPods + "[5m]))"),
			chart("max by (job) (max_over_time(up" + ofPods + "[5m]))"),
			chart(`sum(rate(http_requests_total{namespace="shop", pod=~"web-[^aeiou-]{5,10}-[^aeiou-]{5}"}[5m]))`),
			"label/__name__/values?match[]=" + url.QueryEscape(ofPods) + fmt.Sprint("&start=", time.Now().Unix()-window),
		},
		"pod": {
			"pod/shop/" + pod + "?unsampled=true&" + in, "event/shop?pod=" + pod + "&" + in, "problem/shop?pod=" + pod,
			"growth?pods=shop/" + pod, "volume/shop?pods=shop/" + pod,
		},
		"node": {
			"node/node-2?" + in, "top/pods?node=node-2&step=600&limit=100&" + in, "event?node=node-2&" + in, "capacity?node=node-2&" + in,
			"volume?node=node-2", "growth?pods=shop/" + pod + ",system/daemon-node-2",
		},
	}
}

func TestViewsGoOnlyToTheirNodes(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		for name := range c.nodes {
			c.deploy(name, "system", "daemon-"+name)
		}
		c.deploy("node-3", "shop", "cart-0")
		old := c.release(1, "bbbbbbbb", requests, nil, "node-1")
		c.wait(10 * time.Minute)
		c.release(2, "cccccccc", requests, old, "node-2")
		check := func(isNew bool) {
			t.Helper()
			for _, window := range []int64{3600, 24 * 3600} {
				for view, paths := range c.viewRequests(window) {
					c.wantOnlyEventsFrom(view, paths, "node-4", "node-5", "node-6")
				}
			}
			c.wantRouted(`count(last_over_time(http_requests_total{namespace="shop", pod=~"web-.+"}[1d]))`, 2, "node-1 node-2")
			c.wantRouted(`count(last_over_time(kube_pod_info{namespace="shop", pod!="cart-1"}[1d]))`, 3, "node-1 node-2 node-3")
			workloads := c.requestsDuring(func() { c.wantResponse(http.StatusOK, `"perSecond"`, "/api/v1/health", "q", "web") })
			if isNew {
				// The table's order depends on the OOM kills before the start. The survey does not show when the workload left node-1.
				maps.DeleteFunc(workloads, func(_ string, paths []string) bool { return slices.Equal(paths, []string{states.QueryPath}) })
				delete(workloads, "node-1")
			}
			if got := slices.Sorted(maps.Keys(workloads)); !slices.Equal(got, []string{"node-2"}) {
				t.Errorf("at %d s, the table of workloads has queried %q", c.second(), got)
			}
		}
		c.wait(55 * time.Minute)
		check(false)

		c.log("a pod is killed, and deleted")
		killed := c.deploy("node-3", "shop", "cart-1")
		c.edit(killed.pod, func(p *core.Pod) {
			kill := &core.ContainerStateTerminated{Reason: "OOMKilled", ExitCode: 137, FinishedAt: metav1.Now()}
			p.Status.ContainerStatuses = []core.ContainerStatus{{Name: "app", RestartCount: 1, LastTerminationState: core.ContainerState{Terminated: kill}}}
		})
		c.wait(time.Minute)
		c.undeploy(killed)
		c.wait(6 * time.Minute)
		kills := c.requestsDuring(func() { c.wantResponse(http.StatusOK, "cart-1", "/api/v1/event", "type", "oom_kill", "window", "1h") })
		if got := slices.Sorted(maps.Keys(kills)); !slices.Equal(got, []string{"node-3"}) {
			t.Errorf("the query for kills has gone to %q", got)
		}

		c.restartAggregators()
		c.wait(45 * time.Second)
		check(true)
	}, func(c *churn) {
		c.large = new(largeness)
		c.flags = append(c.flags, "--alerts") // Otherwise a request runs the searches for problems.
		c.monitor("system", "all", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
		for _, name := range []string{"node-4", "node-5", "node-6"} {
			c.joinListed(name).start()
		}
	})
}

// wantOnlyEventsFrom checks that a view sends some nodes at most its query for events.
func (c *churn) wantOnlyEventsFrom(view string, paths []string, nodes ...string) {
	c.t.Helper()
	for _, path := range paths {
		requests := c.requestsDuring(func() {
			if w := c.all[0].respond("/api/v1/" + path); w.Code != http.StatusOK {
				c.t.Errorf("%s: %d %.300s", path, w.Code, w.Body)
			}
		})
		allowed := 0
		if strings.HasPrefix(path, "event/") {
			allowed = 1
		}
		if slices.ContainsFunc(nodes, func(node string) bool { return len(requests[node]) > allowed }) {
			c.t.Errorf("at %d s, the view of a %s requests %s, which sends %q", c.second(), view, path, requests)
		}
	}
}
