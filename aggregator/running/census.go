package running

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxOwnerName limits the kind and the name of a pod's owner, in bytes. The API server does not, and they become labels.
const maxOwnerName = 253

// A census is one reading of the current objects. Its keys have no UID, and its times are in Unix seconds.
type census struct {
	objects *changelog.Recorder
	now     int64
	// disturbed is as in [Monitor].
	disturbed int64
	nodes     map[string]*state.Object
	// workloads has the objects of [health.Kinds].
	workloads map[state.Ref]*state.Object
	// replicas has the number of pods that the ReplicaSets of each other owner want.
	replicas   map[state.Ref]int
	pods       map[state.Ref]podCounts
	scheduling scheduling
	// refusals caches the result of [census.lastRefusals].
	refusals map[state.Ref]state.Event
}

// podCounts describes the pods of a workload that should run forever.
type podCounts struct {
	// live omits the pods that are being deleted, and ready is a part of live.
	live, ready int
	// wanted also has the pods that are being deleted from nodes that are lost or deleted.
	wanted int
	// ending has the pods that are being deleted, and failed the pods that were evicted and still exist.
	ending, failed int
	// unknown has the running pods whose kubelets report no readiness. passing has these and all pods with the condition
	// Ready, whatever their restart policy.
	unknown, passing int
	// newest is the last creation of any pod.
	newest int64
	// oldest is the first creation of a wanted pod, and changed the last creation or change of its readiness.
	oldest, changed int64
	// readySince is when the first of the ready pods became ready.
	readySince int64
}

func takeCensus(objects *changelog.Recorder, now, disturbed int64) *census {
	c := &census{
		objects: objects, now: now, disturbed: disturbed,
		nodes: map[string]*state.Object{}, workloads: map[state.Ref]*state.Object{}, replicas: map[state.Ref]int{}, pods: map[state.Ref]podCounts{},
	}
	objects.EachCurrent(state.KindNode, func(ref state.Ref, o *state.Object) { c.nodes[ref.Name] = o })
	for _, kind := range health.Kinds() {
		objects.EachCurrent(kind, func(ref state.Ref, o *state.Object) { c.workloads[withoutUID(ref)] = o })
	}
	objects.EachCurrent(state.KindReplicaSet, c.addReplicaSet)
	objects.EachCurrent(state.KindPod, c.addPod)
	return c
}

func withoutUID(ref state.Ref) state.Ref {
	ref.UID = ""
	return ref
}

func inNamespace(namespace string, owner state.Owner) state.Ref {
	return state.Ref{Kind: owner.Kind, Namespace: namespace, Name: owner.Name}
}

// mayRunForever reports whether the pods of an owner can be a service. A pod without an owner is usually an experiment.
func mayRunForever(w state.Ref) bool {
	others := []state.Kind{"", state.KindPod, state.KindJob, state.KindCronJob, state.KindNode}
	return !slices.Contains(others, w.Kind) && len(w.Kind) <= maxOwnerName && len(w.Name) <= maxOwnerName
}

func (c *census) addReplicaSet(ref state.Ref, o *state.Object) {
	w := withoutUID(ref)
	if len(o.Owners) > 0 {
		w = inNamespace(ref.Namespace, o.Owners[0])
	}
	if w.Kind == state.KindDeployment || o.Deleting != 0 || !mayRunForever(w) {
		return
	}
	c.replicas[w] += int(o.Resource.Value("kube_replicaset_spec_replicas"))
}

func (c *census) addPod(ref state.Ref, o *state.Object) {
	c.scheduling.add(ref, o)
	w := inNamespace(ref.Namespace, o.Workload(ref.Name))
	if !mayRunForever(w) {
		return
	}
	counts := c.pods[w]
	counts.add(o, c.nodes)
	c.pods[w] = counts
}

func (counts *podCounts) add(o *state.Object, nodes map[string]*state.Object) {
	ready := state.ConditionOf(o.Pod.Conditions, "Ready")
	isUnknown := ready.Status == "" && o.Pod.Phase == "Running"
	if isUnknown {
		counts.unknown++
	}
	if isUnknown || ready.Status == "True" {
		counts.passing++
	}
	if cmp.Or(o.Pod.Spec.RestartPolicy, "Always") != "Always" {
		return
	}
	if o.Pod.Finished() {
		if o.Deleting == 0 && o.Pod.Phase == "Failed" {
			counts.failed++
		}
		return
	}
	counts.newest = max(counts.newest, o.Created)
	if o.Deleting == 0 {
		counts.live++
	} else {
		counts.ending++
	}
	node, hasNode := nodes[o.Pod.Node]
	isNodeDeleted := !hasNode && o.Pod.Node != "" && len(nodes) > 0
	if o.Deleting != 0 && !health.IsLost(node) && !isNodeDeleted {
		return
	}
	counts.wanted++
	counts.oldest = earliest(counts.oldest, o.Created)
	counts.changed = max(counts.changed, o.Created, ready.Since)
	if ready.Status == "True" && o.Deleting == 0 {
		counts.ready++
		counts.readySince = earliest(counts.readySince, ready.Since)
	}
}

// earliest returns the earlier of two times, of which the first may be 0 for none.
func earliest(a, b int64) int64 { return min(cmp.Or(a, b), b) }

// changedAt returns when the workload got its first ready pod, or lost the last one. That was between two times.
func (counts podCounts) changedAt(after, now int64) int64 {
	return max(after, min(cmp.Or(counts.readySince, counts.changed, now), now))
}
