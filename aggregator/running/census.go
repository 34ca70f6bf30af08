package running

import (
	"cmp"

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
	replicas map[state.Ref]int
	// pods has the pods of each workload that should run for ever.
	pods       map[state.Ref]podCounts
	scheduling scheduling
	// refusals caches the result of [census.lastRefusals].
	refusals map[state.Ref]state.Event
}

// podCounts describes the unfinished pods of a workload.
type podCounts struct {
	// live omits the pods that are being deleted, and ready is a part of live.
	live, ready int
	// wanted also has the pods that are being deleted from nodes that are lost or deleted.
	wanted int
	// passing has all pods with the condition Ready.
	passing int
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

func hasValidName(w state.Ref) bool {
	return len(w.Kind) <= maxOwnerName && len(w.Name) <= maxOwnerName
}

func (c *census) addReplicaSet(ref state.Ref, o *state.Object) {
	w := withoutUID(ref)
	if len(o.Owners) > 0 {
		w = inNamespace(ref.Namespace, o.Owners[0])
	}
	if w.Kind == state.KindDeployment || o.Deleting != 0 || !hasValidName(w) {
		return
	}
	c.replicas[w] += int(o.Resource.Value("kube_replicaset_spec_replicas"))
}

func (c *census) addPod(ref state.Ref, o *state.Object) {
	c.scheduling.add(ref, o)
	w := inNamespace(ref.Namespace, o.Workload(ref.Name))
	if !runsForever(w, o) || !hasValidName(w) {
		return
	}
	counts := c.pods[w]
	counts.add(o, c.nodes)
	c.pods[w] = counts
}

func (counts *podCounts) add(o *state.Object, nodes map[string]*state.Object) {
	ready := state.ConditionOf(o.Pod.Conditions, "Ready")
	counts.newest = max(counts.newest, o.Created)
	if ready.Status == "True" {
		counts.passing++
	}
	if o.Deleting == 0 {
		counts.live++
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

// runsForever reports whether a pod should stay ready. One without an owner is usually an experiment.
func runsForever(w state.Ref, pod *state.Object) bool {
	isOfService := w.Kind != state.KindPod && w.Kind != state.KindJob && w.Kind != state.KindCronJob
	return isOfService && !pod.Pod.Finished() && cmp.Or(pod.Pod.Spec.RestartPolicy, "Always") == "Always"
}

// earliest returns the earlier of two times, of which the first may be 0 for none.
func earliest(a, b int64) int64 { return min(cmp.Or(a, b), b) }

// changedAt returns when the workload got its first ready pod, or lost the last one. That was between two times.
func (counts podCounts) changedAt(after, now int64) int64 {
	return max(after, min(cmp.Or(counts.readySince, counts.changed, now), now))
}
