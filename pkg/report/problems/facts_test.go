package problems

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const now = 100_000

type status = state.ContainerStatus

var cart = state.Owner{Kind: state.KindStatefulSet, Name: "cart"}

func memory(bytes float64) state.Resources {
	return state.Resources{Limits: state.Amounts{{Resource: "memory", Value: bytes}}}
}

// pod adds a running pod of the workload cart, which is an hour old.
func (f *Facts) pod(name string, containers ...status) *state.Object {
	o := &state.Object{Created: now - 3600, Owners: []state.Owner{cart}, Pod: &state.Pod{
		Node: "n1", Phase: "Running", Containers: containers, Spec: &state.PodSpec{RestartPolicy: "Always", Containers: []state.Container{
			{Name: "init", Role: state.Init}, {Name: "app", Image: "cart:2", Resources: memory(1000)},
		}},
	}}
	f.Pods[Name{"shop", name}] = o
	return o
}

// waiting adds a pending pod, which has no node unless it has containers.
func (f *Facts) waiting(name string, age int64, reason string, containers ...status) {
	o := f.pod(name, containers...)
	o.Created, o.Pod.Phase, o.Pod.Conditions = now-age, "Pending", []state.Condition{{Type: "PodScheduled", Reason: reason}}
	if len(containers) == 0 {
		o.Pod.Node = ""
	}
}

func (f *Facts) node(name, ready string, age int64) *state.Object {
	f.Nodes[name] = &state.Object{Created: now - age, Node: &state.Node{Conditions: []state.Condition{{Type: "Ready", Status: ready, Since: now - age}}}}
	return f.Nodes[name]
}

func (f *Facts) miss(node string, why coverage.Outcome) {
	f.Missing = append(f.Missing, coverage.Missing{Node: node, Outcome: why})
}

func (f *Facts) use(pod, container string, bytes uint64) {
	f.Memory = append(f.Memory, Memory{Pod: Name{"shop", pod}, Container: container, Node: "n1", Slot: now - 15, Bytes: bytes})
}

func ended(reason string, code int32, length, ago int64) *state.Termination {
	return &state.Termination{Reason: reason, ExitCode: code, Started: now - ago - length, Finished: now - ago}
}

func TestFind(t *testing.T) {
	running, crash := status{Name: "app", Running: now - 3000}, ended("Error", 1, 30, 20)
	backOff := status{Name: "app", Waiting: "CrashLoopBackOff", Restarts: 4, Last: crash}
	const loop = "critical crash_loop a/app 1: Container app keeps exiting with code 1, and has been restarted 4 times."
	tests := map[string]struct {
		setUp func(f *Facts)
		want  []string // prefixes
	}{
		"a rollout is healthy": {setUp: func(f *Facts) {
			f.pod("old", status{Name: "app", Restarts: 3, Terminated: ended("Error", 143, 100, 1)}).Deleting = now
			f.waiting("new", 200, "", status{Name: "app", Waiting: "ContainerCreating"})
			f.waiting("throttled", 20, "", status{Name: "app", Waiting: "ErrImagePull"})
			f.waiting("surge", 200, "Unschedulable")
			f.waiting("queued", 9000, "SchedulingGated")
		}},
		"scaling nodes is healthy": {setUp: func(f *Facts) {
			f.node("new", "False", 100)
			f.node("no agent yet", "True", 100)
			f.node("old", "Unknown", 9000).Node.Taints = []state.Taint{{Key: "ToBeDeletedByClusterAutoscaler"}}
			for name := range f.Nodes {
				f.miss(name, coverage.NotInRoster)
			}
			f.miss("agent restarts", coverage.Stale)
		}},
		"past failures are healthy": {setUp: func(f *Facts) {
			f.pod("recovered", status{Name: "app", Restarts: 4, Running: now - 100, Last: ended("Error", 1, 30, 100)})
			f.pod("rare", status{Name: "app", Restarts: 4, Running: now - 5, Last: ended("Error", 1, 9000, 6)})
			f.pod("once", status{Name: "app", Restarts: 1, Running: now - 5, Last: crash})
			f.pod("initialized", status{Name: "init", Restarts: 4, Terminated: ended("Completed", 0, 5, 60), Last: crash}, running)
			f.pod("killed", status{Name: "app", Restarts: 1, Running: now - 3600, Last: ended(state.OOMKilled, 137, 30, 3600)})
			f.pod("failed", status{Name: "app", Restarts: 6, Terminated: crash}).Pod.Phase = "Failed"
		}},
		"a crash loop that waits": {func(f *Facts) { f.pod("a", backOff) }, []string{loop}},
		"a crash loop that runs":  {func(f *Facts) { f.pod("a", status{Name: "app", Restarts: 4, Running: now - 10, Last: crash}) }, []string{loop}},
		"a crash loop that ended": {func(f *Facts) { f.pod("a", status{Name: "app", Restarts: 4, Terminated: crash}) }, []string{loop}},
		"a crashing init container is not also pending": {func(f *Facts) {
			f.waiting("a", 900, "", status{Name: "init", Restarts: 4, Terminated: crash}, status{Name: "app", Waiting: "PodInitializing"})
		}, []string{"critical crash_loop a/init 1: Init container init keeps"}},
		"the worst pod stands for its workload": {func(f *Facts) {
			f.pod("a", backOff)
			f.pod("b", backOff).Pod.Containers[0].Restarts = 9
			f.pod("c", backOff).Owners = nil
		}, []string{"critical crash_loop b/app 2", "critical crash_loop c/app 1"}},
		"a loop of OOM kills is one entry": {func(f *Facts) {
			f.pod("a", status{Name: "app", Waiting: "CrashLoopBackOff", Restarts: 1, Last: ended(state.OOMKilled, 137, 30, 20)})
			f.pod("b", running).Pod.Spec.Resources = memory(1000)
			f.use("b", "app", 990)
			f.pod("c", running).Pod.Spec.Resources = memory(500)
			f.use("c", "", 490)
		}, []string{"critical crash_loop a/app 1: Container app keeps being killed for lack of memory, and has been restarted once."}},
		"kills from the log and the state count once": {func(f *Facts) {
			f.pod("a", status{Name: "app", Restarts: 2, Running: now - 50, Last: ended(state.OOMKilled, 137, 900, 60)})
			kill := func(pod string, ago int64) events.Event {
				return events.Event{Time: now - ago, Namespace: "shop", Name: pod, Container: "app", Workload: cart}
			}
			f.Kills = []events.Event{kill("a", 60), kill("a", 1000), kill("deleted", 2000), kill("expired", 3600)}
		}, []string{"warning oom_kill a/app 2: Container app was killed for lack of memory 2 times in the last hour."}},
		"a missing image": {func(f *Facts) {
			f.waiting("a", 900, "", status{Name: "app", Waiting: "ImagePullBackOff"}, status{Name: "b", Waiting: "ErrImagePull"})
		}, []string{"critical cannot_start a/app 1: Container app cannot start, because its image cart:2 is not available."}},
		"pending for two reasons": {func(f *Facts) {
			f.waiting("a", 300, "Unschedulable")
			f.waiting("b", 900, "Unschedulable")
			f.waiting("c", 400, "", status{Name: "init", Running: now - 390}, status{Name: "app", Waiting: "PodInitializing"})
		}, []string{"warning pending b/ 2: The scheduler finds no node", "warning pending c/ 1: The pod is waiting for its init container init."}},
		"near the limit": {func(f *Facts) {
			f.pod("a", running).Pod.Spec.Resources = memory(1000)
			f.use("a", "", 950)
			f.use("a", "app", 900)
			f.pod("below", running)
			f.use("below", "app", 899)
			f.pod("restarted since", status{Name: "app", Running: now - 2})
			f.use("restarted since", "app", 999)
			f.pod("moved since", running).Pod.Node = "n2"
			f.use("moved since", "app", 999)
		}, []string{"warning near_memory_limit a/app 1: Container app uses 90 % of its memory limit of 1000 bytes."}},
		"near the limit of the pod": {func(f *Facts) {
			f.pod("a", running).Pod.Spec.Resources = memory(100)
			f.use("a", "", 95)
		}, []string{"warning near_memory_limit a/ 1: The pod uses 95 %"}},
		"volumes": {func(f *Facts) {
			f.pod("a", running).Pod.Spec.Claims = []state.Claim{{Name: "data"}, {Name: "files"}, {Name: "assets", ReadOnly: true}}
			f.Volumes = []Volume{
				{Claim: Name{"shop", "data"}, Space: 0.9, Available: 2048}, {Claim: Name{"shop", "files"}, Space: 0.1, Inodes: 1},
				{Claim: Name{"shop", "assets"}, Space: 1}, {Claim: Name{"shop", "roomy"}, Space: 0.89},
			}
		}, []string{"critical volume_full files/ 1: The volume has used 100 % of its inodes.", "warning volume_full data/ 1: The volume is 90 % full, with 2.0 KiB left."}},
		"a dead node is one entry": {func(f *Facts) {
			f.node("n1", "Unknown", 200)
			f.miss("n1", coverage.Dead)
			f.pod("a", backOff)
			f.Loads = []Load{{"n1", 1, 1}}
		}, []string{"critical node_not_ready n1/ 1"}},
		"missing and hot nodes": {func(f *Facts) {
			f.node("ready", "True", 9000)
			f.miss("ready", coverage.Refused)
			f.miss("unknown", coverage.Dead)
			f.Loads = []Load{{"a", 0.9, 0.1}, {"b", 0.1, 0.95}, {"c", 0.89, 0.89}}
		}, []string{
			"critical node_missing unknown/", "warning node_missing ready/", "warning node_hot b/ 1: The node uses 95 % of its allocatable memory.",
			"warning node_hot a/ 1: The node uses 90 % of its allocatable CPU.",
		}},
	}
	for name, tt := range tests {
		f := &Facts{Now: now, Pods: map[Name]*state.Object{}, Nodes: map[string]*state.Object{}}
		tt.setUp(f)
		var got []string
		for _, p := range Find(f, 100).Problems {
			got = append(got, fmt.Sprintf("%s %s %s/%s %d: %s", p.Severity, p.Type, p.Name, p.Container, p.Count, p.Detail))
		}
		if !slices.EqualFunc(got, tt.want, strings.HasPrefix) {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, tt.want)
		}
	}
}

func TestCountsPrecedeTheLimit(t *testing.T) {
	f := &Facts{Loads: []Load{{"a", 1, 1}, {"b", 1, 1}}}
	f.miss("c", coverage.Dead)
	if got := Find(f, 1); len(got.Problems) != 1 || got.Problems[0].Name != "c" || got.Total != 3 || got.Counts[NodeHot] != 2 {
		t.Errorf("got %+v", got)
	}
}

func TestManyMissingNodesShareAnEntry(t *testing.T) {
	var f Facts
	for _, node := range []string{"a", "b", "c", "d", "e", "f"} {
		f.Missing = append(f.Missing, coverage.Missing{Node: node, Outcome: coverage.Dead})
	}
	if got := Find(&f, 100).Problems; len(got) != 1 || got[0].Count != 6 {
		t.Errorf("got %+v", got)
	}
}
