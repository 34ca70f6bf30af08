package simulated

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// failingRequests returns [requests], and a quarter as many that fail.
func failingRequests(age time.Duration) string {
	return requests(age) + fmt.Sprintln(`http_requests_total{code="500"}`, age.Seconds()/2)
}

// release replaces the pods of the Deployment shop/web with one on each of some nodes.
func (c *churn) release(number int, hash string, metrics func(time.Duration) string, old []*application, nodes ...string) (all []*application) {
	annotations := map[string]string{"deployment.kubernetes.io/revision": fmt.Sprint(number)}
	c.create(&apps.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: "web", Annotations: annotations}})
	c.create(&apps.ReplicaSet{ObjectMeta: ownedBy("web-"+hash, "Deployment", "web")})
	for i, node := range nodes {
		a := c.deploy(node, "shop", fmt.Sprintf("web-%s-xxx%d%d", hash, number, i))
		a.serves(metrics)
		c.edit(a.pod, func(p *core.Pod) {
			p.Labels = map[string]string{"pod-template-hash": hash}
			p.OwnerReferences = ownedBy(p.Name, "ReplicaSet", "web-"+hash).OwnerReferences
		})
		all = append(all, a)
	}
	c.wait(30 * time.Second)
	for _, a := range old {
		c.undeploy(a)
	}
	return all
}

func (c *churn) wantAbsent(path string, texts ...string) {
	c.t.Helper()
	w := c.all[0].respond(path)
	for _, text := range texts {
		if w.Code != http.StatusOK || strings.Contains(w.Body.String(), text) {
			c.t.Errorf("at %d s, %s: %d %s\nwant no %s", c.second(), path, w.Code, w.Body, text)
		}
	}
}

func TestBadRolloutIsProblemUntilRollback(t *testing.T) {
	t.Parallel()
	const web, problem, health = "/api/v1/workload/shop/Deployment/web", "/api/v1/problem", "/api/v1/health"
	withScraping(t, func(c *churn) {
		pods := c.release(1, "bbbbbbbb", requests, nil, "node-1", "node-3")
		c.wait(12 * time.Minute)
		c.wantResponse(http.StatusOK, `"count":1200,"perSecond":4,"errorRatio":0,`, "/api/v1/workload/shop")
		c.wantResponse(http.StatusOK, `"trafficUnread":true`, health, "cached", "true")
		c.wantResponse(http.StatusOK, `"count":1200,"perSecond":4,"errorRatio":0,`, health)
		c.wantResponse(http.StatusOK, `"count":1200,"perSecond":4,"errorRatio":0,`, health, "cached", "true")
		c.wantAbsent(health, "undo", "lastRollout", "problems", "trafficUnread")
		pods = c.release(2, "cccccccc", failingRequests, pods, "node-1", "node-2")
		c.wait(3 * time.Minute)
		c.wantResponse(http.StatusOK, "It is too early", web)
		c.wantAbsent(problem, "bad_rollout")
		c.wait(2 * time.Minute)
		const failing = "20.0 % of its 5.0 requests a second fail. Most errors have the status 500. The errors began after a rollout."
		c.wantResponse(http.StatusOK, failing, problem)
		c.wantAbsent(problem+"/bank", "failing_requests")
		for _, want := range []string{failing, `"errorRatio":0.`, `"critical":1,`, "rollout undo deployment/web --to-revision=1"} {
			c.wantResponse(http.StatusOK, want, health, "cached", "true")
		}
		c.wantAbsent(health+"/bank", "web")

		// The previous revision's series are then only in a copy.
		c.destroy("node-3")
		c.update("node-2")
		c.restartAggregators()
		c.wait(11 * time.Minute)
		const verdict = "The rollout raised errors. The error ratio went from 0 % to 20.0 %, p95 from 955 ms to 955 ms, and CPU per request from 50 ms to 40 ms."
		c.wantResponse(http.StatusOK, verdict, web)
		c.wantResponse(http.StatusOK, verdict, web, "start", c.at(700))
		c.wantResponse(http.StatusOK, verdict, problem)
		c.wantResponse(http.StatusOK, verdict, problem+"/shop", "workload", "Deployment/web")
		c.wantAbsent(problem+"/bank", "bad_rollout")
		c.wantAbsent(web, "trafficWarnings")
		c.wantResponse(http.StatusOK, "rollout undo", health+"/shop", "workload", "deployment/web")

		c.release(3, "bbbbbbbb", requests, pods, "node-1", "node-2")
		c.wait(3 * time.Minute)
		c.wantAbsent(problem, "bad_rollout", "failing_requests")
		c.wantResponse(http.StatusOK, "from 20.0 % to 0 %", web)
		c.wantAbsent(health, "undo", "problems")

		c.nodes["node-2"].kill()
		c.wait(2 * time.Minute)
		c.wantResponse(http.StatusOK, "trafficWarnings", "/api/v1/workload/shop")
		c.wantResponse(http.StatusOK, "trafficWarnings", health)
		c.wantResponse(http.StatusOK, `"complete":false`, health)
	})
}

func TestAlertsOfABadRollout(t *testing.T) {
	t.Parallel()
	for share, want := range map[float64][]string{
		0.04: {"WorkloadRolloutRegressed web"},
		0.3:  {"WorkloadRequestsFailing web", "WorkloadRolloutRegressed web"},
	} {
		t.Run(fmt.Sprint(share), func(t *testing.T) {
			t.Parallel()
			withScraping(t, func(c *churn) {
				pods := c.release(1, "bbbbbbbb", requests, nil, "node-1")
				c.wait(10 * time.Minute)
				worse := func(age time.Duration) string {
					return requests(age) + fmt.Sprintln(`http_requests_total{code="500"}`, 2*age.Seconds()*share)
				}
				c.release(2, "cccccccc", worse, pods, "node-1")
				c.wait(19 * time.Minute)
				list, _ := dataOf[alerts.List](c.all[0], "/api/v1/alerts", url.Values{"namespace": {"shop"}})
				var firing []string
				for _, a := range list.Alerts {
					if a.State == "firing" {
						firing = append(firing, a.Labels.Get("alertname")+" "+a.Object.Name)
					}
				}
				if !slices.Equal(firing, want) {
					t.Errorf("got the alerts %q, want %q", firing, want)
				}
				c.wantResponse(http.StatusOK, `"total":1,`, "/api/v1/problem/shop")
			}, func(c *churn) { c.flags = append(c.flags, "--alerts") })
		})
	}
}

// proxied returns the metrics of ingress-nginx for shop/web, whose requests all fail from some age.
func proxied(failsFrom time.Duration) func(time.Duration) string {
	const series = `nginx_ingress_controller_requests{namespace="shop", service="web", status="%d"} %v` + "\n"
	return func(age time.Duration) string {
		return fmt.Sprintf(series, 200, 4*min(age, failsFrom).Seconds()) + fmt.Sprintf(series, 502, 4*max(0, age-failsFrom).Seconds())
	}
}

func TestErrorsAtProxyAreOneProblem(t *testing.T) {
	t.Parallel()
	const problem, detail = "/api/v1/problem/shop", "100.0 % of its 4.0 requests a second fail at ingress-nginx. Most errors have the status 502."
	for name, flags := range map[string][]string{"with alerts": {"--alerts"}, "without alerts": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withScraping(t, func(c *churn) {
				c.release(1, "bbbbbbbb", requests, nil, "node-1")
				c.wait(10 * time.Minute) // Errors at a proxy do not count while a workload starts.
				c.deploy("node-2", trustedNamespace, "ingress").serves(proxied(4 * time.Minute))
				c.wait(5 * time.Minute)
				c.wantAbsent(problem, "failing_requests")
				c.wait(3 * time.Minute)
				c.wantResponse(http.StatusOK, detail, problem)
				c.wantAbsent("/api/v1/problem/"+trustedNamespace, "failing_requests")
				c.wait(2 * time.Minute)
				c.wantResponse(http.StatusOK, `"errorRatio":1,`, "/api/v1/workload/shop")
				if flags == nil {
					return
				}
				c.wantResponse(http.StatusOK, "Requests to Deployment shop/web are failing. "+detail, "/api/v1/alerts")
				c.restartAggregators()
				c.wait(7 * time.Minute)
				c.wantResponse(http.StatusOK, `"alerts":["WorkloadRequestsFailing"]`, problem)
				c.wantResponse(http.StatusOK, `"since":`, problem)
				c.wantAbsent(problem, "Not seen", `"type":"alert"`)
			}, func(c *churn) {
				c.flags = append(c.flags, flags...)
				c.monitor(trustedNamespace, "ingress", `{"podMetricsEndpoints": [{"port": "http"}]}`)
				c.scraping.services = []serving.Service{{
					Namespace: "shop", Name: "web", Selector: state.Labels{{"pod-template-hash", "bbbbbbbb"}},
					Ports: []serving.ServicePort{{Port: serving.Port{Number: 80}, Target: serving.Port{Number: 8080}}},
				}}
			})
		})
	}
}

func TestFailingRequestsOutlastTheirTarget(t *testing.T) {
	t.Parallel()
	const down = "the requests of shop/web are unknown, because the target of the job shop/web in the pod web-bbbbbbbb-xxx10 is down"
	withScraping(t, func(c *churn) {
		pods := c.release(1, "bbbbbbbb", failingRequests, nil, "node-1")
		c.wait(8 * time.Minute)
		pods[0].serves(func(time.Duration) string { return "{not metrics\n" })
		for _, pause := range []time.Duration{3 * time.Minute, 9 * time.Minute} {
			c.wait(pause)
			for _, path := range []string{"/api/v1/health", "/api/v1/problem", "/api/v1/workload/shop/Deployment/web"} {
				c.wantResponse(http.StatusOK, down, path)
			}
			c.wantAbsent("/api/v1/health", "perSecond")
			c.wantResponse(http.StatusOK, `"alerts":["WorkloadRequestsFailing"]`, "/api/v1/problem")
		}
		c.release(2, "cccccccc", requests, pods, "node-1")
		c.wait(4 * time.Minute)
		c.wantAbsent("/api/v1/health", "failing_requests", "is down")
	}, func(c *churn) { c.flags = append(c.flags, "--alerts") })
}
