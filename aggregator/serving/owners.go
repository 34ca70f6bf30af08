package serving

import (
	"cmp"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// keepIdle is how long a workload without pods keeps its Services. It covers a night at zero replicas.
	keepIdle = 24 * time.Hour
	// maxIdle limits such workloads in a namespace, because deleted workloads are among them.
	maxIdle = 256
	// sweepEvery is the interval between two passes over the idle workloads of all namespaces.
	sweepEvery = 10 * time.Minute
)

// A workload holds the pods of one owner.
type workload struct {
	namespace *namespace
	owner     state.Owner
	pods      []*pod
	// unfinished counts the pods that have not finished.
	unfinished int
	// activeSince is the creation time of the first pod since it last had none, in Unix seconds.
	activeSince int64
	// last is set while the workload is idle. Services then select it in place of the pods that the workload lacks.
	last      *pod
	idleSince time.Time
	// services are the Services of which it is a member.
	services []*service
}

func (w *workload) String() string { return string(w.owner.Kind) + " " + w.owner.Name }

func (w *workload) isIdle() bool { return w.last != nil }

func (w *workload) isJob() bool {
	return w.owner.Kind == state.KindJob || w.owner.Kind == state.KindCronJob
}

func (ns *namespace) addPod(p *pod) {
	owner := p.object.Workload(p.name)
	w := ns.workloads[owner]
	if w == nil {
		w = &workload{namespace: ns, owner: owner}
		ns.workloads[owner] = w
	}
	p.workload = w
	p.position = int32(len(w.pods))
	w.pods = append(w.pods, p)
	if hasFinished(p.object) {
		return
	}
	if w.unfinished == 0 || p.object.Created < w.activeSince {
		w.activeSince = p.object.Created
	}
	w.unfinished++
	if w.isIdle() {
		ns.endIdle(w)
	}
	ns.countPod(p, 1)
}

// removePod removes a pod from its workload. If mayIdle is set, a workload can keep it as its last pod.
func (ns *namespace) removePod(p *pod, mayIdle bool) {
	w := p.workload
	moved := w.pods[len(w.pods)-1]
	moved.position = p.position
	w.pods[p.position] = moved
	w.pods = slices.Delete(w.pods, len(w.pods)-1, len(w.pods))
	if !hasFinished(p.object) {
		w.unfinished--
		mayReturn := mayIdle && !w.isJob() && w.owner.Kind != state.KindPod
		if w.unfinished == 0 && mayReturn {
			ns.beginIdle(w, p)
		} else {
			ns.countPod(p, -1)
		}
	}
	ns.forgetIfEmpty(w)
}

func (ns *namespace) beginIdle(w *workload, last *pod) {
	w.last = last
	w.idleSince = time.Now()
	ns.idle = append(ns.idle, w)
	for _, s := range w.services {
		s.noteRerouting()
	}
	if len(ns.idle) > maxIdle {
		ns.endIdle(ns.idle[0])
	}
}

func (ns *namespace) endIdle(w *workload) {
	ns.countPod(w.last, -1)
	w.last = nil
	ns.idle = without(ns.idle, w)
	ns.forgetIfEmpty(w)
}

func (ns *namespace) forgetIfEmpty(w *workload) {
	if len(w.pods) == 0 && !w.isIdle() {
		delete(ns.workloads, w.owner)
	}
}

// sweep forgets the workloads that have been idle for keepIdle, if that is due.
func (x *Index) sweep() {
	if x == nil || !x.beginSweep() {
		return
	}
	x.updateAll(func(ns *namespace) {
		for len(ns.idle) > 0 && time.Since(ns.idle[0].idleSince) >= keepIdle {
			ns.endIdle(ns.idle[0])
		}
	})
}

func (x *Index) beginSweep() (isDue bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if time.Since(x.swept) < sweepEvery {
		return false
	}
	x.swept = time.Now()
	return true
}

// oldestPod returns [Workload.OldestPod].
func (w *workload) oldestPod() (created int64) {
	for _, p := range w.pods {
		if hasFinished(p.object) || p.object.Deleting != 0 {
			continue
		}
		if created == 0 || p.object.Created < created {
			created = p.object.Created
		}
	}
	return created
}

// samples returns copies of the newest pod, and of the oldest running pod if there is one. During a rollout, they have
// the new and the old template. The second has targets.
func (w *workload) samples() []pod {
	newest := w.last
	var oldest *pod
	for _, p := range w.pods {
		if hasFinished(p.object) {
			continue
		}
		if newest == nil || newest.isOlderThan(p) {
			newest = p
		}
		isOldest := oldest == nil || p.isOlderThan(oldest)
		if isOldest && phaseOf(p.object) == "Running" {
			oldest = p
		}
	}
	var samples []pod
	for _, p := range slices.Compact([]*pod{newest, oldest}) {
		if p != nil {
			samples = append(samples, *p)
		}
	}
	return samples
}

// isOlderThan breaks ties by name, so that all aggregators choose the same pods.
func (p *pod) isOlderThan(other *pod) bool {
	return cmp.Or(cmp.Compare(p.object.Created, other.object.Created), cmp.Compare(p.name, other.name)) < 0
}

// without removes an element from a slice, in place.
func without[T comparable](all []T, element T) []T {
	return slices.DeleteFunc(all, func(other T) bool { return other == element })
}
