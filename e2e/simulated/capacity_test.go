package simulated

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

func cpuAndMemory(cpu, memory string) core.ResourceList {
	return core.ResourceList{core.ResourceCPU: resource.MustParse(cpu), core.ResourceMemory: resource.MustParse(memory)}
}

func requesting(name, cpu, memory string) core.Container {
	return core.Container{Name: name, Resources: core.ResourceRequirements{Requests: cpuAndMemory(cpu, memory)}}
}

// addToPool gives a Node a label, 4 cores and 8 GiB.
func (c *churn) addToPool(node, pool string) {
	c.create(&core.Node{
		ObjectMeta: metav1.ObjectMeta{Name: node, UID: c.nodes[node].uid, Labels: map[string]string{"pool": pool}},
		Status:     core.NodeStatus{Allocatable: cpuAndMemory("4", "8Gi"), Conditions: []core.NodeCondition{{Type: core.NodeReady, Status: core.ConditionTrue}}},
	})
}

// schedule starts a pod of a workload, whose container app has the usual usage.
func (c *churn) schedule(node, namespace, name, kind string, spec core.PodSpec) *entity {
	meta := ownedBy(name, kind, name)
	meta.Namespace = namespace
	spec.NodeName = node
	c.set(&core.Pod{ObjectMeta: meta, Spec: spec, Status: core.PodStatus{Phase: core.PodRunning}})
	return c.nodes[node].add(namespace+"/"+name+"/"+name, "app", schedule{10, 0})
}

// capacity returns the response to a request of a caller, which is nil for all rights, and its text.
func (c *churn) capacity(caller *query.Caller, parameters string) (result apiv1.Capacity, body string) {
	c.t.Helper()
	w, ctx := httptest.NewRecorder(), c.t.Context()
	if caller != nil {
		ctx = query.WithCaller(ctx, caller)
	}
	c.all[0].ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/api/v1/capacity?"+parameters, nil))
	if err := json.Unmarshal(w.Body.Bytes(), &result); err != nil || w.Code != http.StatusOK {
		c.t.Fatalf("%s: %d %s", parameters, w.Code, w.Body)
	}
	return result, w.Body.String()
}

// wantHours checks an item. requested has the products of cores and of GiB with seconds, and usedSeconds is the time in which
// containers had the usual usage. A pod may end one slot earlier or later.
func (c *churn) wantHours(got apiv1.ResourceHours, name string, requested [2]float64, usedSeconds float64) {
	c.t.Helper()
	const rounding, cores, gib = 0.0001 * 3600, 0.1, 1.0 / 16
	isNear := func(hours, seconds, tolerance float64) bool {
		return math.Abs(3600*hours-seconds) <= tolerance+rounding
	}
	hasRequests := isNear(got.RequestedCoreHours, requested[0], 0) && isNear(got.RequestedGiBHours, requested[1], 0)
	hasUsage := isNear(got.UsedCoreHours, cores*usedSeconds, cores*15) && isNear(got.UsedGiBHours, gib*usedSeconds, gib*15)
	if got.Name != name || !hasRequests || !hasUsage {
		c.t.Errorf("got %+v, want %s with requests of %v and %g s of usage", got, name, requested, usedSeconds)
	}
}

func (c *churn) wantGroup(g apiv1.NodeGroup, want string) {
	c.t.Helper()
	got := fmt.Sprintf("%s: %d nodes, %g of %g, %s", g.Name, g.Nodes, *g.CPU.Requested, *g.CPU.Allocatable, g.Fit.Verdict)
	if got != want {
		c.t.Errorf("got %q, want %q: %s", got, want, g.Fit.Text)
	}
}

func (c *churn) wantPoints(points []*float64, want string) {
	c.t.Helper()
	if got, _ := json.Marshal(points); string(got) != want {
		c.t.Errorf("got the points %s, want %s", got, want)
	}
}

// The agent of node-1 is too old for the operations, so the aggregator runs them on its data.
func TestCapacity(t *testing.T) {
	t.Parallel()
	withChurn(t, 0, 1, func(c *churn) {
		for node, pool := range map[string]string{"node-1": "web", "node-2": "web", "node-3": "db"} {
			c.addToPool(node, pool)
		}
		for namespace, team := range map[string]string{"shop": "storefront", "vault": "secrets"} {
			c.create(&core.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace, Labels: map[string]string{"team": team, "of-" + namespace: ""}}})
		}
		app := func(cpu, memory string) []core.Container { return []core.Container{requesting("app", cpu, memory)} }
		// The init container and the overhead make 1.5 cores and 2 GiB.
		c.schedule("node-1", "shop", "cart", "StatefulSet", core.PodSpec{
			InitContainers: []core.Container{requesting("init", "1250m", "1Gi")}, Containers: app("500m", "1536Mi"), Overhead: cpuAndMemory("250m", "512Mi"),
		})
		job := c.schedule("node-2", "shop", "report", "Job", core.PodSpec{Containers: app("1", "1Gi")})
		c.schedule("node-2", "vault", "guard", "DaemonSet", core.PodSpec{Containers: app("2", "1Gi")})
		c.schedule("node-3", "vault", "safe", "StatefulSet", core.PodSpec{Containers: app("2", "4Gi")})
		c.advance(300)
		job.end()
		c.edit("shop/report", func(p *core.Pod) { p.Status.Phase = core.PodSucceeded })
		c.advance(490)
		c.edit("vault/safe", func(p *core.Pod) { p.Labels = map[string]string{"edited": "true"} })
		c.advance(700) // The aggregators have dropped the time before each node's last change from memory.

		past := fmt.Sprintf("start=%s&end=%s&step=120&nodeLabel=pool&namespaceLabel=team", c.at(120), c.at(480))
		got, _ := c.capacity(nil, past+"&partial=deny")
		c.wantGroup(got.Nodes.All, ": 3 nodes, 5500 of 12000, fits")
		c.wantGroup(got.Nodes.Groups[0], "db: 1 nodes, 2000 of 4000, tight")
		c.wantGroup(got.Nodes.Groups[1], "web: 2 nodes, 3500 of 8000, fits")
		web := got.Nodes.Groups[1]
		c.wantPoints(web.CPU.AllocatablePoints, "[8000,8000,8000]")
		c.wantPoints(web.CPU.RequestedPoints, "[4500,4000,3500]")
		c.wantPoints([]*float64{web.CPU.UsedPoints[0], web.CPU.UsedPoints[2]}, "[300,200]")
		if got, want := fmt.Sprint(*web.Fit.MostCPU, *web.Fit.MostMemory), fmt.Sprint(apiv1.LargestPod{Node: "node-1", CPU: 2500, Memory: 6 << 30}, apiv1.LargestPod{Node: "node-2", CPU: 2000, Memory: 7 << 30}); got != want {
			c.t.Errorf("the largest pods are %s, want %s", got, want)
		}
		ofShop := [2]float64{1.5*360 + 180, 2*360 + 180}
		c.wantHours(got.Hours.Items[0], "secrets", [2]float64{4 * 360, 5 * 360}, 2*360)
		c.wantHours(got.Hours.Items[1], "storefront", ofShop, 360+180)

		got, body := c.capacity(query.NewCaller(shopOnly{}), past)
		c.wantHours(got.Hours.Sum, "", ofShop, 360+180)
		c.wantHours(got.Hours.Items[0], "storefront", ofShop, 360+180)
		for _, hidden := range []string{"vault", "secrets", "node-", "pool"} {
			if strings.Contains(body, hidden) {
				c.t.Errorf("a team sees %q: %s", hidden, body)
			}
		}
		if !strings.Contains(got.NodesError, "the right to see nodes") {
			c.t.Errorf("a team gets %s", body)
		}

		c.wantResponse(http.StatusOK, `"requested":1500`, "/api/v1/capacity", "node", "node-1", "window", "1m")
		c.wantResponse(http.StatusNotFound, "node-9", "/api/v1/capacity", "node", "node-9", "window", "1m")
		c.wantResponse(http.StatusOK, `"sum":{"name":"","namespaces":1,`, "/api/v1/capacity", "namespace", "vault", "window", "1m")

		unschedulable := core.PodCondition{Type: core.PodScheduled, Status: core.ConditionFalse, Reason: core.PodReasonUnschedulable}
		c.set(&core.Pod{
			ObjectMeta: ownedBy("large", "Job", "large"), Spec: core.PodSpec{Containers: app("3", "1Gi")},
			Status: core.PodStatus{Phase: core.PodPending, Conditions: []core.PodCondition{unschedulable}},
		})
		c.wait(time.Second)
		c.wantResponse(http.StatusOK, `"verdict":"pending","text":"No node has room for 1 pending pod.`, "/api/v1/capacity", "window", "5m")
		c.forget("shop/large")

		// Without its agent, the past of a node is missing. Kubernetes still reports its present.
		c.powerOff("node-3")
		c.wait(noticeAfter + time.Minute)
		c.wantResponse(http.StatusOK, `"verdict":"unknown","text":"Whether the requests fit is unknown: the pods of 1 node are missing."`, "/api/v1/capacity", "start", c.at(120), "end", c.at(480))
		c.wantResponse(http.StatusServiceUnavailable, "node-3", "/api/v1/capacity", "window", "5m", "partial", "deny")
		got, _ = c.capacity(nil, "history=false&nodeLabel=pool&partial=deny")
		c.wantGroup(got.Nodes.Groups[0], "db: 1 nodes, 2000 of 4000, tight")
		c.wantPoints(got.Nodes.All.CPU.UsedPoints, "[]")
		got, _ = c.capacity(nil, "window=5m")
		c.wantGroup(got.Nodes.All, ": 3 nodes, 5500 of 12000, fits")
	}, func(c *churn) {
		c.flags = []string{"--copies=0"}
		for _, name := range []string{"node-1", "node-2", "node-3"} {
			n := c.join(name)
			if name == "node-1" {
				n.lacks = roster.CanReportCapacity
			}
			c.listed.Set(placement.Node{Name: name, Created: time.Now()})
			n.start()
		}
	})
}
