package simulated

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The pods of the story. Their names do not reveal their owners.
const oldPod, newPod, jobPod, pendingPod = "old", "new", "nightly", "unschedulable"

// withStory runs a test at second 480 of a fleet with three nodes. On node-1, a pod of the Deployment web
// was OOM-killed eight times until a rollout replaced it, and a CronJob has run. Another pod was never
// scheduled. The aggregators have dropped from memory what the agents have stored.
func withStory(t *testing.T, lacks roster.Capabilities, test func(c *churn)) {
	withChurn(t, 0, 1, func(c *churn) {
		c.advance(80)
		c.create(&apps.ReplicaSet{ObjectMeta: ownedBy("web-1", "Deployment", "web")})
		old := c.launch("node-1", ownedBy(oldPod, "ReplicaSet", "web-1"), "64Mi")
		c.set(&core.Pod{ObjectMeta: ownedBy(pendingPod, "ReplicaSet", "web-1"), Status: core.PodStatus{Phase: core.PodPending}})
		for range 8 {
			c.wait(20 * time.Second)
			c.edit("shop/"+oldPod, killForMemory)
		}
		c.advance(260)
		c.create(&apps.ReplicaSet{ObjectMeta: ownedBy("web-2", "Deployment", "web")})
		c.launch("node-2", ownedBy(newPod, "ReplicaSet", "web-2"), "256Mi")
		old.end()
		c.forget("shop/" + oldPod)
		c.forget("shop/" + pendingPod)

		c.create(&batch.Job{ObjectMeta: ownedBy("report-1", "CronJob", "report")})
		job := c.launch("node-1", ownedBy(jobPod, "Job", "report-1"), "1Gi")
		c.advance(320)
		job.end()
		c.edit("shop/"+jobPod, func(p *core.Pod) { p.Status.Phase = core.PodSucceeded })
		c.advance(330)
		c.forget("shop/" + jobPod)
		c.advance(480)
		test(c)
	}, func(c *churn) {
		for _, name := range []string{"node-1", "node-2", "node-3"} {
			n := c.join(name)
			if name == "node-1" {
				n.lacks = lacks
			}
			c.listed.Set(placement.Node{Name: name, Created: time.Now()})
			n.start()
		}
	})
}

// killForMemory restarts a pod's container after an OOM kill.
func killForMemory(p *core.Pod) {
	s := &p.Status.ContainerStatuses[0]
	s.LastTerminationState.Terminated = &core.ContainerStateTerminated{Reason: state.OOMKilled, ExitCode: 137, StartedAt: s.State.Running.StartedAt, FinishedAt: metav1.Now()}
	s.RestartCount++
	s.State.Running.StartedAt = metav1.Now()
}

func ownedBy(name, kind, owner string) metav1.ObjectMeta {
	group := "apps/v1"
	if strings.HasSuffix(kind, "Job") {
		group = "batch/v1"
	}
	return metav1.ObjectMeta{
		Namespace: "shop", Name: name, UID: types.UID(name), CreationTimestamp: metav1.Now(),
		OwnerReferences: []metav1.OwnerReference{{APIVersion: group, Kind: kind, Name: owner, UID: types.UID(owner), Controller: new(true)}},
	}
}

func (f *fleet) create(o watchertest.Object) {
	for _, api := range f.apis {
		api.Set(o.DeepCopyObject().(watchertest.Object))
	}
}

// launch starts a pod with one container and a memory limit.
func (f *fleet) launch(node string, meta metav1.ObjectMeta, limit string) *entity {
	limits := core.ResourceList{core.ResourceMemory: resource.MustParse(limit)}
	f.set(&core.Pod{
		ObjectMeta: meta,
		Spec:       core.PodSpec{NodeName: node, Containers: []core.Container{{Name: "app", Resources: core.ResourceRequirements{Limits: limits}}}},
		Status: core.PodStatus{Phase: core.PodRunning, ContainerStatuses: []core.ContainerStatus{
			{Name: "app", State: core.ContainerState{Running: &core.ContainerStateRunning{StartedAt: metav1.Now()}}},
		}},
	})
	return f.nodes[node].add("shop/"+meta.Name+"/"+meta.Name, "app", schedule{10, 0})
}

// wantStory checks that the first aggregator returns the whole story, with complete coverage.
func (c *churn) wantStory() {
	c.t.Helper()
	for _, q := range []struct {
		query  string
		second int64
		want   string
	}{
		{`sum(changes(kube_pod_container_status_restarts_total[5m]))`, 360, "8"},
		{`max_over_time(kube_pod_container_resource_limits{pod="old"}[5m])`, 360, fmt.Sprint(64 * mebi)},
		{`kube_pod_container_status_last_terminated_reason{reason="OOMKilled"}`, 250, "1"},
		{`kube_pod_container_status_last_terminated_reason{reason="OOMKilled"}`, 270, ""},
		{`kube_pod_status_phase{pod="unschedulable",phase="Pending"}`, 200, "1"},
		{`kube_pod_status_phase{pod="nightly",phase="Succeeded"}`, 325, "1"},
		{`kube_job_owner{owner_name="report"}`, 300, "1"},
		{byWorkload(appMemory, "web"), 200, fmt.Sprint(usual.memory)},
		{byWorkload(appMemory, "web"), 360, fmt.Sprint(usual.memory)},
	} {
		c.wantValue(q.query, q.second, q.want)
	}
	for _, part := range []string{`"oomKills":8`, `"kind":"CronJob","name":"report"`} {
		c.wantResponse(http.StatusOK, part, "/api/v1/workload/shop", "start", c.at(60), "end", c.at(360), "partial", "deny")
	}
}

// podsBetween returns the names of the pods on nodes in a period, and the coverage.
func (c *churn) podsBetween(from, to int64) (names []string, _ coverage.Coverage) {
	c.t.Helper()
	q := states.Query{Whole: true, Filter: state.Filter{Period: period.Period{From: c.epoch + from, To: c.epoch + to}, Kinds: []state.Kind{state.KindPod}}}
	covered, err := c.all[0].app.Fleet().Scoped(query.Policy{Anonymous: true}).States(c.t.Context(), q, 5*time.Second, func(node string, record []byte) error {
		var log state.Log
		err := json.Unmarshal(record, &log)
		for _, h := range log.Histories {
			names = append(names, h.Name+"@"+node)
		}
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return names, covered
}

func (c *churn) replaceAggregatorsInTurn() {
	for _, a := range c.all {
		a.restart()
		c.wait(5 * time.Second)
	}
}

// loseClusterLog restarts all aggregators, and deletes the cluster log meanwhile.
func (c *churn) loseClusterLog() {
	c.log("lose the cluster log")
	for _, a := range c.all {
		a.close()
	}
	for _, n := range c.nodes {
		if err := n.disk.RemoveAll("cluster"); err != nil {
			c.t.Fatal(err)
		}
	}
	for _, a := range c.all {
		a.start()
	}
	c.wait(5 * time.Second)
}

func TestStatesOutliveAggregatorsDisksAndNodes(t *testing.T) {
	t.Parallel()
	withStory(t, 0, func(c *churn) {
		if _, covered := c.podsBetween(470, 481); covered.Asked != 0 || covered.Answered != 3 || !covered.WholeExceptSampleGaps() {
			t.Errorf("the present is not served from memory: %+v", covered)
		}
		if _, covered := c.podsBetween(60, 360); covered.Asked != 1 || !covered.WholeExceptSampleGaps() {
			t.Errorf("only the log of node-1 should be read at its agent: %+v", covered)
		}
		c.wantStory()

		c.replaceAggregatorsInTurn()
		c.wantStory()

		c.log("restart with an empty disk", "node-1")
		c.nodes["node-1"].restart(false)
		c.wantStory()
		c.wait(repairWithin)
		c.wantStory()

		c.powerOff("node-1")
		c.wait(noticeAfter + time.Second)
		c.wantStory()
		c.remove("node-1")
		deleted := c.second()
		c.replaceAggregatorsInTurn()
		c.wantStory()
		c.restartAggregators()
		c.wait(5 * time.Second)
		c.wantStory()
		c.wantValue(`count(kube_node_info)`, deleted-1, "3")
		c.wantValue(`count(kube_node_info)`, deleted+1, "2")

		c.loseClusterLog()
		c.wantResponse(http.StatusServiceUnavailable, "node node-1 from", strictInstantPath, "query", `count(kube_node_info)`, "time", c.at(deleted-1))
	})
}

func TestAllocatableOfAFixedPeriodStays(t *testing.T) {
	t.Parallel()
	withStory(t, 0, func(c *churn) {
		c.create(&core.Node{
			ObjectMeta: metav1.ObjectMeta{Name: "node-2", UID: c.nodes["node-2"].uid},
			Status:     core.NodeStatus{Allocatable: core.ResourceList{core.ResourceCPU: resource.MustParse("3"), core.ResourceMemory: resource.MustParse("1Ki")}},
		})
		c.wait(time.Minute)
		end := c.at(c.second() - 30)
		check := func() {
			c.wantResponse(http.StatusOK, `"allocatable":{"cpu":3000,"memory":1024}`, "/api/v1/workload", "start", c.at(400), "end", end)
		}
		c.wait(5 * time.Minute) // The current nodes then no longer stand for those of the period.
		check()
		c.powerOff("node-2")
		c.wait(noticeAfter + time.Second)
		c.remove("node-2")
		c.wait(repairWithin)
		check()
	})
}

func TestStatesOfAnAgentThatCannotRecord(t *testing.T) {
	t.Parallel()
	withStory(t, roster.CanRecord, func(c *churn) {
		c.replaceAggregatorsInTurn()
		c.wantStory()
		c.restartAggregators()
		c.wait(5 * time.Second)
		c.wantStory()
		c.loseClusterLog()
		c.wantResponse(http.StatusServiceUnavailable, "its agent is too old", strictInstantPath, "query", `kube_pod_info{node="node-1"}`, "time", c.at(200))
	})
}

func TestOutageOfAllAggregatorsIsUnwatched(t *testing.T) {
	t.Parallel()
	withStory(t, 0, func(c *churn) {
		for _, a := range c.all {
			a.close()
		}
		c.advance(540)
		c.forget("shop/" + newPod)
		c.advance(600)
		for _, a := range c.all {
			a.start()
		}
		c.advance(620)
		_, covered := c.podsBetween(60, 620)
		var got []string
		for _, u := range covered.Unwatched {
			got = append(got, fmt.Sprintf("%s %d-%d", u.Subject(), u.From-c.epoch, u.To-c.epoch))
		}
		if want := "kind Pod 480-600"; strings.Join(got, ", ") != want || len(covered.Missing) > 0 {
			t.Errorf("unwatched: %q, want %s; missing: %v", got, want, covered.Missing)
		}
		c.wantResponse(http.StatusServiceUnavailable, "no aggregator watched", "/api/v1/event", "start", c.at(500), "end", c.at(560), "partial", "min:0.5")
		const info = `kube_pod_info{node="node-2"}`
		c.wantResponse(http.StatusServiceUnavailable, "no aggregator watched", instantPath, "query", info, "time", c.at(520), "partial", "min:0.5")
		const rules = `groups: [{name: a, rules: [{alert: A, expr: kube_pod_info}]}]`
		c.wantResponse(http.StatusOK, `"periods":[{`, "/api/v1/rules/replay", "rules", rules, "start", c.at(400), "end", c.at(610))
		c.wantResponse(http.StatusOK, `"warnings":["`, "/api/v1/rules/replay", "rules", rules, "start", c.at(400), "end", c.at(610))
		c.wantValue(info, 470, "1")
		c.wantValue(info, 610, "")
		c.wantResponse(http.StatusOK, "no aggregator watched", "/api/v1/query", "query", info, "time", c.at(520))
		c.wantResponse(http.StatusServiceUnavailable, "no aggregator watched", strictInstantPath, "query", info, "time", c.at(520))
	})
}
