package simulated

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A graph is a range query that a dashboard repeats at the first aggregator.
type graph struct {
	*churn
	// query has a verb for a grouping label that no series has. A new label bypasses the result cache.
	query string
}

// load returns the values from second 90 until now, and whether they are complete. It omits repeated values.
func (g graph) load(label string) (text string, complete bool) {
	query := url.QueryEscape(fmt.Sprintf(g.query, label))
	r := g.all[0].fetch(fmt.Sprintf("/api/v1/query_range?%v&step=15&query=%s", window{g.epoch + 90, time.Now().Unix()}, query))
	for _, s := range r.Data.Result {
		text += fmt.Sprint("\n\t", s.Metric)
		for i, v := range s.Values {
			if i == 0 || i == len(s.Values)-1 || v[1] != s.Values[i-1][1] {
				at, _ := v[0].Int64()
				text += fmt.Sprintf(" %s@%d", v[1], at-g.epoch)
			}
		}
	}
	return text, r.complete()
}

// refreshFor lets time pass, and loads the graph every 30 s.
func (g graph) refreshFor(d time.Duration) {
	for range d / (30 * time.Second) {
		g.wait(30 * time.Second)
		g.load("refreshed")
	}
}

// wantAsCold compares the refreshed graph with one that the cache lacks.
func (g graph) wantAsCold() {
	g.t.Helper()
	got, gotComplete := g.load("refreshed")
	want, wantComplete := g.load(fmt.Sprint("cold", g.second()))
	if want == "" {
		g.t.Fatalf("at %d s, the cold graph is empty", g.second())
	}
	if got != want || gotComplete != wantComplete {
		g.t.Errorf("at %d s, refreshed (complete: %t):%s\ncold (complete: %t):%s", g.second(), gotComplete, got, wantComplete, want)
	}
}

// The recorder corrects the owners of a pod for the whole time of its current version.
func TestRefreshAfterAdoption(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		g := graph{c, `count by (workload, %s) (namespace_workload_pod:kube_pod_owner:relabel{pod="cart"})`}
		c.create(&apps.ReplicaSet{ObjectMeta: ownedBy("cart-1", "Deployment", "old")})
		c.launch("node-1", ownedBy("cart", "ReplicaSet", "cart-1"), "64Mi")
		g.refreshFor(5 * time.Minute)
		c.create(&apps.ReplicaSet{ObjectMeta: ownedBy("cart-1", "Deployment", "new")})
		g.refreshFor(time.Minute)
		g.wantAsCold()
	})
}

// One aggregator's watch stalls without an error. The agent has the true time of the change from the other one.
func TestRefreshAfterStalledWatch(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		g := graph{c, `sum by (%s) (kube_pod_status_phase{phase="Failed"})`}
		failed := c.pods["shop/web-node-1"].DeepCopy()
		failed.Status.Phase = core.PodFailed
		c.apis[1].Set(failed.DeepCopy())
		g.refreshFor(4 * time.Minute)
		c.apis[0].Set(failed)
		g.refreshFor(11 * time.Minute)
		g.wantAsCold()
	})
}

// Without its ConfigMap, the register begins anew, so the time before the restart is not reported as unwatched.
func TestRefreshAfterLateRestore(t *testing.T) {
	t.Parallel()
	withSources(t, "", func(c *churn) {
		g := graph{c, `count by (%s) (kube_pod_info{node=""})`}
		c.set(&core.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "big", UID: "big"}, Status: core.PodStatus{Phase: core.PodPending}})
		c.wait(5 * time.Minute)
		for _, a := range c.all {
			a.close()
		}
		for _, n := range c.nodes {
			n.kill()
		}
		c.register = sharedstate.Memory{}
		for _, a := range c.all {
			a.start()
		}
		g.refreshFor(time.Minute)
		for _, n := range c.nodes {
			n.start()
		}
		for range 100 {
			time.Sleep(100 * time.Millisecond)
			g.load("refreshed")
		}
		g.refreshFor(3 * time.Minute)
		g.wantAsCold()
	})
}

// Traffic is read in every fourth slot, and is extrapolated until the next reading.
func TestRefreshAfterExtrapolatedTraffic(t *testing.T) {
	t.Parallel()
	inFleet(t, []string{"node-1"}, func(f *fleet) {
		n := f.node()
		n.every = time.Minute
		f.run(n, "shop/web/web", "app")
		n.add("shop/web/web", "", schedule{10, 0}).saying(func(s *model.Sample) {
			measured, _ := s.Get(model.Measured)
			age := measured - uint64(f.epoch)
			if minute := age / 60; minute%4 == 0 {
				s.Set(model.NetworkRx, age*age)
			}
		})
		f.begin()
		f.all[0].every = time.Minute
		f.all[0].restart()
		g := graph{&churn{replay: &replay{fleet: f}}, `sum by (%s) (container_network_receive_bytes_total)`}
		for second := int64(900); second < 1500; second += 30 {
			f.until(second)
			g.wantAsCold()
		}
	})
}

// The targets of a node that is not ready count as down, until its scrapes show that it was only cut off.
func TestRefreshAfterPartition(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		g := graph{c, `sum by (%s) (up{job="shop/web"})`}
		c.deploy("node-1", "shop", "a")
		g.refreshFor(5 * time.Minute)
		sides := [][]string{{"node-2", "node-3"}, {"node-1"}}
		c.partition(sides, true)
		c.setReady("node-1", core.ConditionUnknown)
		g.refreshFor(8 * time.Minute)
		c.partition(sides, false)
		c.setReady("node-1", core.ConditionTrue)
		g.refreshFor(2 * time.Minute)
		g.wantAsCold()
	})
}
