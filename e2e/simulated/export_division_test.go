package simulated

import (
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	promvalue "github.com/prometheus/prometheus/model/value"
	core "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
)

// delegatedMetrics has the metrics of each kind that agents send for the export.
var delegatedMetrics = append(delegation.ContainerRules.Metrics(true),
	"kube_pod_info", "kube_pod_owner", "kube_pod_status_phase", "kube_pod_container_resource_requests",
	"namespace_workload_pod:kube_pod_owner:relabel", "cluster:namespace:pod_cpu:active:kube_pod_container_resource_requests")

// agentsWrite gives remote write to all agents. It is for [withExport].
func agentsWrite(c *churn) {
	c.store.fromAgents = true
	for _, node := range c.expected.Nodes() {
		c.nodes[node].restart(true)
	}
}

// wantDelegated is like [churn.wantExported] for the delegated metrics that the fleet has.
func (c *churn) wantDelegated(from, to int64) {
	c.t.Helper()
	isUnmeasured := func(metric string) bool {
		vector, _ := c.vectorAt(metric, to)
		return len(vector) == 0 && slices.Contains([]string{delegation.Cache, delegation.RSS, delegation.Swap}, metric)
	}
	c.wantExported(from, to, slices.DeleteFunc(slices.Clone(delegatedMetrics), isUnmeasured)...)
}

// wantCentral checks of which pods an aggregator has sent a delegated series, from one second through another.
func (c *churn) wantCentral(from, to int64, want ...string) {
	c.t.Helper()
	delegated := append(delegation.PodStates.Metrics(true), delegation.ContainerRules.Metrics(true)...)
	isInRange := func(millis int64) bool { return millis >= (c.epoch+from)*1000 && millis <= (c.epoch+to)*1000 }
	pods := map[string]bool{}
	c.store.mu.Lock()
	defer c.store.mu.Unlock()
	for l, times := range c.store.central {
		if slices.Contains(delegated, l.Get(model.NameLabel)) && slices.ContainsFunc(times, isInRange) {
			pods[l.Get(model.PodLabel)] = true
		}
	}
	if got := slices.Sorted(maps.Keys(pods)); !slices.Equal(got, want) {
		c.t.Errorf("from %d to %d s, an aggregator has sent the pods %q, want %q", from, to, got, want)
	}
}

// wantEnded checks that each series of a pod has ended with a stale marker by some second, for the metrics with a prefix.
func (c *churn) wantEnded(pod, prefix string, by int64) {
	c.t.Helper()
	c.store.mu.Lock()
	defer c.store.mu.Unlock()
	var found bool
	for l, samples := range c.store.samples {
		if l.Get(model.PodLabel) != pod || !strings.HasPrefix(l.Get(model.NameLabel), prefix) {
			continue
		}
		found = true
		times := slices.Sorted(maps.Keys(samples))
		end := len(times)
		for end > 0 && promvalue.IsStaleNaN(samples[times[end-1]]) {
			end--
		}
		if end == len(times) || times[end] > (c.epoch+by)*1000 {
			c.t.Errorf("%v has no stale marker by %d s; its last sample is at %d s", l, by, times[len(times)-1]/1000-c.epoch)
		}
	}
	if !found {
		c.t.Errorf("the store has no %s of %s", prefix, pod)
	}
}

func TestAgentsSendStatesOfTheirPods(t *testing.T) {
	t.Parallel()
	withExport(t, func(c *churn) {
		spec := core.PodSpec{Containers: []core.Container{requesting("app", "1", "1Gi")}}
		c.wantCentral(420, 540)
		for metric, limit := range map[string]time.Duration{"http_requests_total": 30 * time.Second, "kube_pod_info": time.Minute} {
			if took := c.store.latest[metric]; took == 0 || took > limit {
				c.t.Errorf("%s has taken up to %v to arrive, want at most %v", metric, took, limit)
			}
		}

		// A pod waits for a node, and is then scheduled.
		c.advance(610)
		meta := ownedBy("late", "StatefulSet", "late")
		meta.Namespace = "bank"
		c.set(&core.Pod{ObjectMeta: meta, Spec: spec, Status: core.PodStatus{Phase: core.PodPending}})
		c.advance(750)
		late := c.schedule("node-1", "bank", "late", "StatefulSet", spec)
		c.advance(905)
		c.wantCentral(660, 780, "late")
		c.wantCentral(781, 840)

		// It moves to another node, under the same name.
		late.end()
		c.forget("bank/late")
		c.advance(930)
		meta.UID = "late-2"
		spec.NodeName = "node-2"
		c.set(&core.Pod{ObjectMeta: meta, Spec: spec, Status: core.PodStatus{Phase: core.PodRunning}})
		late = c.nodes["node-2"].add("bank/late/late-2", "app", schedule{10, 0})
		c.advance(1090)
		late.end()
		c.forget("bank/late")
		c.exporter().restart()
		c.advance(1500)
		c.wantCentral(781, 1440)
		c.wantEnded("late", "", 1260)

		c.powerOff("node-3")
		c.advance(1550)
		c.setReady("node-3", core.ConditionUnknown)
		c.advance(1900)
		c.wantCentral(1560, 1800, "db-node-3", "web-node-3")
		c.nodes["node-3"].at = c.newAddress()
		c.nodes["node-3"].start()
		c.setReady("node-3", core.ConditionTrue)
		c.advance(2100)
		c.update("node-1")
		c.advance(2700)
		c.wantCentral(2520, 2640)
		c.wantDelegated(420, 2640)
	}, agentsWrite)
}

func TestExportDuringUpdate(t *testing.T) {
	t.Parallel()
	setOld := func(c *churn, isOld bool, nodes ...string) {
		for _, node := range nodes {
			c.nodes[node].isOldWriter = isOld
			c.nodes[node].restart(true)
		}
	}
	withExport(t, func(c *churn) {
		setOld(c, true, "node-1", "node-2")
		c.advance(910)
		c.wantCentral(720, 840, "db-node-1", "db-node-2", "web-node-1", "web-node-2")
		setOld(c, false, "node-1")
		c.advance(1210)
		c.wantCentral(1020, 1140, "db-node-2", "web-node-2")
		setOld(c, false, "node-2")
		c.advance(1500)
		c.wantCentral(1320, 1440)
		c.wantDelegated(420, 1440)

		// An older aggregator assigns nothing, and neither does one without the export.
		c.flags = slices.DeleteFunc(c.flags, func(flag string) bool { return flag == "--export" })
		c.restartAggregators()
		c.advance(1800)
		c.wantSamples("kube_pod_info", 1680, 0, 0)
		c.flags = append(c.flags, "--export")
		c.restartAggregators()
		c.advance(2400)
		c.wantDelegated(1500, 2340)
		c.wantCentral(2160, 2340)
	}, agentsWrite)
}

func (c *churn) wantStoreAlert(name, description string) {
	c.t.Helper()
	list, _ := dataOf[alerts.List](c.all[0], "/api/v1/alerts", url.Values{})
	var got []string
	for _, a := range list.Alerts {
		if a.Labels.Get("alertname") == name && a.State == "firing" {
			got = append(got, a.Annotations.Get("description"))
		}
	}
	if len(got) != 1 || !like(got[0], description) {
		c.t.Errorf("at %d s, %s has the descriptions %q, want %q", c.second(), name, got, description)
	}
}

func TestAgentsThatCannotWrite(t *testing.T) {
	t.Parallel()
	withExport(t, func(c *churn) {
		c.wantAlerting("RollcallSinkFailing", false)
		c.store.lockedOut.Store(&[]string{"node-2", "node-3"})
		c.advance(1800)
		c.wantStoreAlert("RollcallSinkFailing", "Rollcall cannot write to the sink remote-write from 2 nodes, such as node-2: …403…this role may not write…")
		c.wantAlerting("RollcallExportBehind", false)
		c.wantDelegated(420, 1680)

		c.store.lockedOut.Store(nil)
		c.advance(2700)
		c.wantAlerting("RollcallSinkFailing", false)
		c.wantAlerting("RollcallExportBehind", false)
		c.wantCentral(2520, 2640)
		c.wantDelegated(1680, 2640)
	}, agentsWrite, builtinAlerts)
}

func TestPodEndsWithoutAgent(t *testing.T) {
	t.Parallel()
	withExport(t, func(c *churn) {
		app := c.deploy("node-1", "shop", "brief")
		c.advance(730)
		c.nodes["node-1"].kill()
		c.advance(740)
		c.undeploy(app)
		c.advance(830)
		c.nodes["node-1"].start()
		c.advance(1020)
		c.wantEnded("brief", "http_", 765)
		c.wantEnded("brief", "up", 765)
		c.wantEnded("brief", "kube_pod_", 780)
	}, agentsWrite)
}

// A pod that is deleted while all aggregators are down ends in the store once they are back.
func TestPodEndsWithoutAggregators(t *testing.T) {
	t.Parallel()
	withExport(t, func(c *churn) {
		c.advance(775)
		for _, a := range c.all {
			a.kill()
		}
		c.advance(800)
		c.forget("bank/db-node-1")
		c.advance(880)
		for _, a := range c.all {
			a.start()
		}
		c.advance(1260)
		c.wantEnded("db-node-1", "kube_pod_", 900)
		c.wantExported(960, 1200, "kube_pod_info")
		c.store.changed = nil // The new holder repeats a minute, whose states it no longer has.
	}, agentsWrite)
}
