package problems

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const podsRefused = "The API server refuses its new pods, for example because of a quota or an admission webhook. Its events have the reason."

// ExplainOutage returns a sentence with the cause for which no pod of a workload is ready, or "" if its pods show none.
// pods has the unfinished pods by their names.
func ExplainOutage(workload *state.Object, pods map[string]*state.Object, nodes health.Nodes) string {
	var lost, failing, waiting string
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		switch pod := pods[name]; {
		case notReady(nodes(pod.Pod.Node)):
			lost = cmp.Or(lost, fmt.Sprintf("Pod %s is on node %s, which is not ready.", name, pod.Pod.Node))
		case pod.Deleting == 0:
			failing = cmp.Or(failing, whyFailing(name, pod))
			waiting = cmp.Or(waiting, whyWaiting(name, pod))
		}
	}
	refused := ""
	switch {
	case health.HasRefusedPods(workload):
		refused = podsRefused
	case len(pods) == 0 && health.HasOutdatedStatus(workload):
		refused = "It has no pods, but its status still counts them, so the controllers of Kubernetes may not be acting."
	case len(pods) == 0:
		refused = "It has no pods. If the API server refuses them, its events have the reason."
	}
	return cmp.Or(failing, lost, refused, waiting)
}

// whyFailing returns a sentence about a container that crashes or cannot start, or "".
func whyFailing(name string, pod *state.Object) string {
	for i := range pod.Pod.Containers {
		c := &pod.Pod.Containers[i]
		if why := whyNotStarted(pod, c); why != "" {
			return fmt.Sprintf("Container %s of pod %s cannot start, because %s.", c.Name, name, why)
		}
		// A loop begins before its container has the restarts for a problem of its own.
		last := cmp.Or(c.Terminated, c.Last)
		hasShortRuns := c.Restarts > 0 && last != nil && length(last) < stableRun
		isRestarting := c.Running == 0 || c.Restarts >= loopRestarts
		if hasShortRuns && isRestarting && !c.Ready {
			return fmt.Sprintf("Container %s of pod %s keeps %s.", c.Name, name, howEnding(last))
		}
	}
	return ""
}

// whyWaiting returns a sentence about a pod that has no node or is not ready, or "".
func whyWaiting(name string, pod *state.Object) string {
	if pod.Pod.Node == "" && len(pod.Pod.Conditions) == 0 {
		return "Pod " + name + " has no node, and no scheduler has handled it."
	}
	if pod.Pod.Node == "" {
		return "Pod " + name + " has no node."
	}
	for _, c := range pod.Pod.Containers {
		if c.Running != 0 && !c.Ready {
			return fmt.Sprintf("Container %s of pod %s runs, but is not ready.", c.Name, name)
		}
	}
	return ""
}
