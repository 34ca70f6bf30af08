package running

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/apiserver"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

var (
	web      = state.Owner{Kind: state.KindDeployment, Name: "web"}
	database = state.Owner{Kind: "Cluster", Name: "db"}
	rollout  = state.Owner{Kind: "Rollout", Name: "cart"}
)

func (c *cluster) replicaSetOf(owner state.Owner, replicas int64) {
	set := resource("kube_replicaset_", values{"spec_replicas": replicas})
	set.Owners = []state.Owner{owner}
	c.set(state.KindReplicaSet, owner.Name+"-1", set)
}

func TestOutages(t *testing.T) {
	unready := func(change func(*state.Object)) func(*cluster) {
		return func(c *cluster) {
			pod := podOf("False", database)
			change(pod)
			c.set(state.KindPod, "db-1", pod)
			c.pass(2 * time.Minute)
		}
	}
	runStories(t, map[string]story{
		"a database":                    {play: unready(func(*state.Object) {}), want: []string{"no_ready_pod db"}},
		"a pod without an owner":        {play: unready(func(o *state.Object) { o.Owners = nil })},
		"a pod that runs to its end":    {play: unready(func(o *state.Object) { o.Pod.Spec.RestartPolicy = "Never" })},
		"its readiness is unknown":      {play: unready(func(o *state.Object) { o.Pod.Conditions = nil })},
		"a database that is new":        {play: unready(func(o *state.Object) { o.Created = now() })},
		"a database that hibernates":    {play: unready(func(o *state.Object) { o.Deleting = now() })},
		"a namesake of a built-in kind": {play: unready(func(o *state.Object) { o.Owners[0].Kind = state.KindStatefulSet }), want: []string{"no_ready_pod db"}},
		"a pod was evicted": {play: func(c *cluster) {
			c.set(state.KindPod, "db-1", podOf("True", database))
			c.pass(time.Minute)
			unready(func(o *state.Object) { o.Pod.Phase = "Failed" })(c)
			c.pass(checkEvery)
		}, want: []string{"no_ready_pod db"}},
		"a pod that hangs is deleted": {play: func(c *cluster) {
			unready(func(*state.Object) {})(c)
			unready(func(o *state.Object) { o.Deleting = now() })(c)
		}, want: []string{"no_ready_pod db"}},
		"an owner that poses as a node": {play: func(c *cluster) {
			c.replicaSetOf(state.Owner{Kind: state.KindNode, Name: "n1"}, 1)
			c.pass(time.Hour)
		}},
		"a Rollout without pods": {play: func(c *cluster) {
			c.replicaSetOf(rollout, 2)
			c.pass(11 * time.Minute)
		}, want: []string{"no_ready_pod cart"}},
		"a Rollout that is scaled to zero": {play: func(c *cluster) {
			c.replicaSetOf(rollout, 0)
			c.pass(time.Hour)
		}},
		"a status that is outdated": {play: func(c *cluster) {
			c.deployment("web", 1, 1)
			c.set(state.KindPod, "web-1", podOf("True", web))
			c.pass(time.Minute)
			c.set(state.KindPod, "web-1", nil)
			c.pass(130 * time.Second)
		}, want: []string{"no_ready_pod web"}},
	})
}

func TestControllers(t *testing.T) {
	edit := func(c *cluster, more ...state.Sample) {
		c.deployment("web", 1, 1)
		c.set(state.KindPod, "web-1", podOf("True", web))
		c.pass(time.Minute)
		c.deployment("web", 2, 1, more...)
	}
	stalled := []string{"controllers_stalled"}
	runStories(t, map[string]story{
		"an edit is ignored": {func(c *cluster) {
			edit(c)
			c.pass(250 * time.Second)
		}, stalled, "Deployment shop/web"},
		"only briefly": {play: func(c *cluster) {
			edit(c)
			c.pass(3 * time.Minute)
		}},
		"another status changes": {play: func(c *cluster) {
			edit(c)
			c.pass(3 * time.Minute)
			c.deployment("other", 1, 0)
			c.pass(3 * time.Minute)
		}},
		"its ReplicaSet is refused": {play: func(c *cluster) {
			condition := state.Labels{{"condition", "Progressing"}, {"reason", "ReplicaSetCreateError"}, {"status", "false"}}
			edit(c, state.Sample{Metric: "kube_deployment_status_condition", Labels: condition, Value: 1})
			c.pass(time.Hour)
		}},
		"writes fail": {play: func(c *cluster) {
			edit(c)
			c.writes = apiserver.Writes{Err: errors.New("etcd is full"), Since: time.Now()}
			c.pass(time.Hour)
		}, want: []string{"writes_refused"}, text: "etcd is full"},
		"the API server restarts afterwards": {play: func(c *cluster) {
			edit(c)
			c.pass(5 * time.Minute)
			c.isDown = true
			c.pass(time.Minute)
			c.isDown = false
		}, want: stalled},
		"it fails for a moment every minute": {play: func(c *cluster) {
			c.pass(time.Minute)
			edit(c)
			for range 20 {
				c.isDown = true
				c.pass(checkEvery)
				c.isDown = false
				c.pass(time.Minute)
			}
		}, want: stalled},
		"a new aggregator": {play: func(c *cluster) {
			edit(c)
			c.restartMonitor()
		}, want: []string{"undecided controllers_stalled"}},
		"the workload is deleted": {play: func(c *cluster) {
			edit(c)
			c.pass(5 * time.Minute)
			c.set(state.KindDeployment, "web", nil)
			c.pass(time.Hour)
		}, want: []string{"undecided controllers_stalled"}},
		"they act again": {play: func(c *cluster) {
			edit(c)
			c.pass(5 * time.Minute)
			c.set(state.KindDeployment, "web", nil)
			c.deployment("other", 1, 0)
			c.pass(checkEvery)
		}},
	})
}

func TestScheduler(t *testing.T) {
	waiting := func() *state.Object {
		return &state.Object{Created: now(), Pod: &state.Pod{Phase: "Pending", Spec: new(state.PodSpec)}}
	}
	scheduled := func(created int64) *state.Object {
		pod := podOf("True", database)
		pod.Created = created
		pod.Pod.Conditions[0].Since = now()
		return pod
	}
	waits := func(change func(*state.Pod)) func(*cluster) {
		return func(c *cluster) {
			pod := waiting()
			change(pod.Pod)
			c.set(state.KindPod, "a", pod)
			c.pass(4 * time.Minute)
		}
	}
	because := func(reason string) func(*state.Pod) {
		return func(p *state.Pod) {
			p.Conditions = []state.Condition{{Type: "PodScheduled", Status: "False", Reason: reason}}
		}
	}
	stalled := []string{"scheduler_stalled"}
	runStories(t, map[string]story{
		"a pod is ignored":   {waits(func(*state.Pod) {}), stalled, "Pod shop/a"},
		"it fits on no node": {play: waits(because("Unschedulable"))},
		"it has a gate":      {play: waits(because("SchedulingGated"))},
		"a custom scheduler": {play: waits(func(p *state.Pod) { p.Spec.CustomScheduling = true })},
		"a newer pod has passed it": {play: func(c *cluster) {
			c.set(state.KindPod, "a", waiting())
			c.pass(time.Minute)
			c.set(state.KindPod, "b", scheduled(now()))
			c.pass(time.Hour)
		}},
		"the queue is long": {play: func(c *cluster) {
			created := now()
			c.set(state.KindPod, "a", waiting())
			for i := range 10 {
				c.pass(time.Minute)
				c.set(state.KindPod, fmt.Sprint("b", i), scheduled(created-1))
			}
		}},
		"a pod that names its node is added": {play: func(c *cluster) {
			waits(func(*state.Pod) {})(c)
			debug := scheduled(now())
			debug.Owners = nil
			c.set(state.KindPod, "debug", debug)
			c.pass(time.Minute)
		}, want: stalled},
		"its volume is being provisioned": {play: waits(func(p *state.Pod) { p.Spec.Claims = []state.Claim{{Name: "data"}} })},
		"it claims a device":              {play: waits(func(p *state.Pod) { p.Spec.ClaimsDevices = true })},
		"the pod is deleted": {play: func(c *cluster) {
			waits(func(*state.Pod) {})(c)
			c.set(state.KindPod, "a", nil)
			c.pass(time.Hour)
		}, want: []string{"undecided scheduler_stalled"}},
		"it gets a node": {play: func(c *cluster) {
			waits(func(*state.Pod) {})(c)
			c.set(state.KindPod, "a", scheduled(now()))
			c.pass(checkEvery)
		}},
		"the pod is replaced": {play: func(c *cluster) {
			waits(func(*state.Pod) {})(c)
			c.set(state.KindPod, "a", nil)
			c.set(state.KindPod, "b", waiting())
			c.pass(time.Minute)
		}, want: stalled},
	})
}

func TestFlapping(t *testing.T) {
	apiServerFails := func(times int, calm time.Duration) func(*cluster) {
		return func(c *cluster) {
			for range times {
				c.outages++
				c.pass(3 * time.Minute)
			}
			c.pass(calm)
		}
	}
	nodeFails := func(times int, isCordoned bool) func(*cluster) {
		return func(c *cluster) {
			for i := range 2*times + 1 {
				ready := state.Condition{Type: "Ready", Status: []string{"True", "Unknown"}[i%2], Since: now()}
				c.set(state.KindNode, "n1", &state.Object{Node: &state.Node{Unschedulable: isCordoned, Conditions: []state.Condition{ready}}})
				c.pass(90 * time.Second)
			}
		}
	}
	runStories(t, map[string]story{
		"an API server keeps failing": {apiServerFails(4, 0), []string{"api_server_flapping"}, "4 times"},
		"three are updated":           {play: apiServerFails(3, 0)},
		"it has calmed down":          {play: apiServerFails(4, 6*time.Minute)},
		"a node keeps failing":        {nodeFails(3, false), []string{"node_flapping n1"}, "3 times"},
		"it reboots":                  {play: nodeFails(2, false)},
		"it is cordoned":              {play: nodeFails(5, true)},
	})
}

func TestRefusals(t *testing.T) {
	lacksPod := func(c *cluster) {
		c.set(state.KindStatefulSet, "db", resource("kube_statefulset_", values{"replicas": 2, "status_replicas": 1, "status_replicas_ready": 0}))
	}
	failure := state.Sample{Metric: "kube_deployment_status_condition", Labels: state.Labels{{"condition", "ReplicaFailure"}, {"status", "true"}}, Value: 1}
	runStories(t, map[string]story{
		"a Deployment": {func(c *cluster) {
			c.deployment("web", 1, 0, failure)
			c.pass(250 * time.Second)
		}, []string{"pods_refused web"}, "Its events have the reason."},
		"its rollout makes progress": {play: func(c *cluster) {
			for updated := range 5 {
				c.deployment("web", 1, 0, failure, state.Sample{Metric: "kube_deployment_status_replicas_updated", Value: float64(updated)})
				c.pass(3 * time.Minute)
			}
		}},
		"a StatefulSet, long after its event": {func(c *cluster) {
			lacksPod(c)
			c.refuse(state.KindStatefulSet, "db", `pods "db-1" is forbidden: exceeded quota: compute, requested: cpu=1`)
			c.pass(15 * time.Minute)
			stuck := labels.FromStrings("alertname", "StatefulSetRolloutStuck", "namespace", "shop", "statefulset", "db")
			if text := c.monitor.Cause(stuck).Text; !strings.Contains(text, "the quota compute") {
				t.Errorf("the cause of the stuck rollout is %q", text)
			}
		}, []string{"pods_refused db"}, "because they exceed the quota compute."},
		"it waits for its first pod": {play: func(c *cluster) {
			lacksPod(c)
			c.pass(time.Hour)
		}},
		"its next attempt has succeeded": {play: func(c *cluster) {
			lacksPod(c)
			c.refuse(state.KindStatefulSet, "db", "the object has been modified")
			pod := podOf("False", state.Owner{Kind: state.KindStatefulSet, Name: "db"})
			pod.Created = now()
			c.set(state.KindPod, "db-0", pod)
			c.pass(10 * time.Minute)
		}},
		"a Rollout": {func(c *cluster) {
			c.replicaSetOf(rollout, 2)
			c.refuse(state.KindReplicaSet, "cart-1", `Error creating: admission webhook "validate.kyverno.svc-fail" denied the request: secret`)
			c.pass(5 * time.Minute)
		}, []string{"pods_refused cart"}, "because the admission webhook validate.kyverno.svc-fail denies them."},
	})
}
