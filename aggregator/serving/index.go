package serving

import (
	"cmp"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// An Index holds the pods, Services and routes of a cluster. It is safe for concurrent use, but the changes of one
// resource must arrive one at a time. A nil Index is empty, and ignores changes.
type Index struct {
	targetsOf func(namespace, pod string) []*targets.Target

	mu         sync.RWMutex
	namespaces map[string]*namespace
	// claims has the claims of all routes.
	claims map[name][]countedClaim
	// thresholds counts the workloads and pods with each valid threshold.
	thresholds map[float64]int
	statuses   map[Resource]Status
	// podLists counts the lists of pods.
	podLists uint32
	// swept is when idle workloads were last expired.
	swept time.Time
}

// A namespace holds the objects of one namespace.
type namespace struct {
	name      string
	pods      map[string]*pod
	workloads map[state.Owner]*workload
	// idle has the workloads that keep their last pod, oldest first.
	idle []*workload
	// thresholds has the annotations of the workloads' own objects.
	thresholds map[state.Owner]Threshold

	services map[string]*service
	// anchors has each Service under one label of its selector.
	anchors map[[2]string][]*service

	// routes has the claims of each route, and claimCount is their total.
	routes     map[routeKey][]namedClaim
	claimCount int
	// routeNames counts, for each Service, its claims to the names that are derived from a route.
	routeNames map[string]map[name]int
}

// NewIndex returns an empty index. targetsOf returns the targets of a pod, and may be nil.
func NewIndex(targetsOf func(namespace, pod string) []*targets.Target) *Index {
	return &Index{
		targetsOf: targetsOf, namespaces: map[string]*namespace{}, claims: map[name][]countedClaim{},
		thresholds: map[float64]int{}, statuses: map[Resource]Status{Pods: Listing, Services: Listing},
	}
}

// Workload describes a workload. owner is the result of [state.Object.Workload]. There is one backend for each naming and
// reason, whose pattern may be an alternation.
func (x *Index) Workload(namespace string, owner state.Owner) Workload {
	if x == nil {
		return Workload{}
	}
	described, samples := x.describe(namespace, owner)
	described.Probes = x.probesOf(namespace, samples) // The targets have a lock of their own.
	return described
}

// describe returns a workload without its probes, and copies of the pods that stand for it.
func (x *Index) describe(namespace string, owner state.Owner) (described Workload, samples []pod) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	ns := x.namespaces[namespace]
	if ns == nil {
		return Workload{}, nil
	}
	threshold := ns.thresholds[owner]
	if w := ns.workloads[owner]; w != nil {
		described.OldestPod = w.oldestPod()
		described.Backends = x.backendsOf(w)
		samples = w.samples()
	}
	if len(samples) > 0 {
		threshold = cmp.Or(threshold, samples[0].template.Threshold)
	}
	described.ErrorThreshold = threshold.Share
	described.InvalidThreshold = threshold.Invalid
	return described, samples
}

// OwnerOfPod returns the workload of a pod. It returns false once the pod has been deleted.
func (x *Index) OwnerOfPod(namespace, pod string) (state.Owner, bool) {
	if x == nil {
		return state.Owner{}, false
	}
	x.mu.RLock()
	defer x.mu.RUnlock()
	ns := x.namespaces[namespace]
	if ns == nil || ns.pods[pod] == nil {
		return state.Owner{}, false
	}
	return ns.pods[pod].workload.owner, true
}

// IsActive reports whether a pod exists, has not finished and is not being deleted.
func (x *Index) IsActive(namespace, pod string) bool { return x.activePod(namespace, pod) != nil }

// IsReady reports whether a pod is active and ready.
func (x *Index) IsReady(namespace, pod string) bool {
	o := x.activePod(namespace, pod)
	return o != nil && state.ConditionOf(o.Pod.Conditions, "Ready").Status == "True"
}

// HasReplica reports whether a pod, or another of its workload, exists and has not finished. It judges by their names.
func (x *Index) HasReplica(namespace, pod string) bool {
	if x == nil {
		return false
	}
	x.mu.RLock()
	defer x.mu.RUnlock()
	ns := x.namespaces[namespace]
	if ns == nil {
		return false
	}
	workload := targets.WorkloadOf(pod)
	for name, p := range ns.pods {
		isReplica := name == pod || (workload != "" && targets.WorkloadOf(name) == workload)
		if isReplica && !hasFinished(p.object) {
			return true
		}
	}
	return false
}

// activePod returns nil unless the pod is active.
func (x *Index) activePod(namespace, pod string) *state.Object {
	if x == nil {
		return nil
	}
	x.mu.RLock()
	defer x.mu.RUnlock()
	ns := x.namespaces[namespace]
	if ns == nil || ns.pods[pod] == nil {
		return nil
	}
	o := ns.pods[pod].object
	if o.Deleting != 0 || hasFinished(o) {
		return nil
	}
	return o
}

// CountTargets returns the number of a job's targets in a pod.
func (x *Index) CountTargets(namespace, pod, job string) (count int) {
	if x == nil || x.targetsOf == nil {
		return 0
	}
	for _, t := range x.targetsOf(namespace, pod) {
		if t.Labels.Get(targets.JobLabel) == job {
			count++
		}
	}
	return count
}

// update calls f with the lock held. The namespace exists only while it has objects.
func (x *Index) update(name string, f func(*namespace)) {
	if x == nil {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	ns := x.namespaces[name]
	if ns == nil {
		ns = newNamespace(name)
		x.namespaces[name] = ns
	}
	f(ns)
	if ns.isEmpty() {
		delete(x.namespaces, name)
	}
}

// updateAll calls f for each namespace. Readers can take the lock between the calls.
func (x *Index) updateAll(f func(*namespace)) {
	for _, name := range x.namespaceNames() {
		x.update(name, f)
	}
}

func (x *Index) namespaceNames() (names []string) {
	if x == nil {
		return nil
	}
	x.mu.RLock()
	defer x.mu.RUnlock()
	for name := range x.namespaces {
		names = append(names, name)
	}
	return names
}

func newNamespace(called string) *namespace {
	return &namespace{
		name: called, pods: map[string]*pod{}, workloads: map[state.Owner]*workload{}, thresholds: map[state.Owner]Threshold{},
		services: map[string]*service{}, anchors: map[[2]string][]*service{},
		routes: map[routeKey][]namedClaim{}, routeNames: map[string]map[name]int{},
	}
}

func (ns *namespace) isEmpty() bool {
	return len(ns.workloads)+len(ns.thresholds)+len(ns.services)+len(ns.routes) == 0
}

// addCount adds to a count, and removes it at zero.
func addCount[K comparable](counts map[K]int, key K, by int) {
	counts[key] += by
	if counts[key] == 0 {
		delete(counts, key)
	}
}
