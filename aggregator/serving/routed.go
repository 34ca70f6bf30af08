package serving

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// startPatience is how long a workload may take from its first pod to its first ready pod, in seconds. It is a Deployment's
// default progress deadline.
const startPatience = 600

// RoutedSince returns the time since which the errors at a workload's backends are its own, in Unix seconds. Before that, a backend
// led to another workload, or this workload was starting from zero pods.
func (x *Index) RoutedSince(namespace string, owner state.Owner) int64 {
	if x == nil {
		return 0
	}
	x.mu.RLock()
	defer x.mu.RUnlock()
	ns := x.namespaces[namespace]
	if ns == nil || ns.workloads[owner] == nil {
		return 0
	}
	w := ns.workloads[owner]
	since := w.startedAt()
	for _, s := range w.services {
		since = max(since, s.rerouted)
	}
	return since
}

// startedAt returns when the workload's start from zero pods has ended, or will end at the latest.
func (w *workload) startedAt() int64 {
	started := w.activeSince + startPatience
	for _, p := range w.pods {
		if p.object.Pod == nil {
			continue
		}
		for _, c := range p.object.Pod.Conditions {
			if c.Type == "Ready" && c.Status == "True" {
				started = min(started, c.Since)
			}
		}
	}
	return started
}

// noteRerouting records that the requests to a Service now go to other workloads.
func (s *service) noteRerouting() { s.rerouted = time.Now().Unix() }

// noteNewClaims records that the Services of some claims get requests which an edited route has sent elsewhere.
func (ns *namespace) noteNewClaims(old, edited []namedClaim) {
	if len(old) == 0 || slices.Equal(old, edited) {
		return
	}
	isOld := map[namedClaim]bool{}
	hadName := map[name]bool{}
	for _, c := range old {
		isOld[c] = true
		hadName[c.name] = true
	}
	for _, c := range edited {
		isRerouted := hadName[c.name] && (!isOld[c] || len(edited) < len(old))
		if s := ns.services[c.service]; s != nil && isRerouted && c.namespace == ns.name {
			s.noteRerouting()
		}
	}
}
