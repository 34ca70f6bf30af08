package simulated

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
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
	const web, problem = "/api/v1/workload/shop/Deployment/web", "/api/v1/problem"
	withScraping(t, func(c *churn) {
		pods := c.release(1, "bbbbbbbb", requests, nil, "node-1", "node-3")
		c.wait(12 * time.Minute)
		c.wantResponse(http.StatusOK, `"count":1200,"perSecond":4,"errorRatio":0,`, "/api/v1/workload/shop")
		pods = c.release(2, "cccccccc", failingRequests, pods, "node-1", "node-2")
		c.wait(3 * time.Minute)
		c.wantResponse(http.StatusOK, "It is too early", web)
		c.wantAbsent(problem, "bad_rollout")

		// The previous revision's series are then only in a copy.
		c.destroy("node-3")
		c.update("node-2")
		c.restartAggregators()
		c.wait(13 * time.Minute)
		const verdict = "The rollout raised errors. The error ratio went from 0 % to 20.0 %, p95 from 955 ms to 955 ms, and CPU per request from 50 ms to 40 ms."
		c.wantResponse(http.StatusOK, verdict, web)
		c.wantResponse(http.StatusOK, verdict, web, "start", c.at(700))
		c.wantResponse(http.StatusOK, verdict, problem)
		c.wantResponse(http.StatusOK, verdict, problem+"/shop", "workload", "Deployment/web")
		c.wantAbsent(problem+"/bank", "bad_rollout")
		c.wantAbsent(web, "trafficWarnings")

		c.release(3, "bbbbbbbb", requests, pods, "node-1", "node-2")
		c.wait(3 * time.Minute)
		c.wantAbsent(problem, "bad_rollout")
		c.wantResponse(http.StatusOK, "from 20.0 % to 0 %", web)

		c.nodes["node-2"].kill()
		c.wait(2 * time.Minute)
		c.wantResponse(http.StatusOK, "trafficWarnings", "/api/v1/workload/shop")
	})
}
