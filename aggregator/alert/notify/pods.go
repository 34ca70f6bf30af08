package notify

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Pods provides facts about the pods that alerts name. The zero value has none.
type Pods struct {
	Objects silence.Objects
	// Active returns the pending and firing alerts. It may be called concurrently.
	Active func() []alert.Alert
}

// workloadOf returns the workload of an alert's pod, as in Deployment/cart. It is empty if the pod is unknown or has no controller.
func (p Pods) workloadOf(a *alert.Alert) string {
	name := a.Labels.Get("pod")
	if p.Objects == nil || name == "" {
		return ""
	}
	pod := p.Objects.Latest(state.KindPod, a.Namespace(), name)
	if pod == nil || len(pod.Owners) == 0 {
		return ""
	}
	owner := pod.Workload(name)
	return string(owner.Kind) + "/" + owner.Name
}

// isDeleted reports whether an alert's pod is known to be deleted, or is being deleted.
func (p Pods) isDeleted(a *alert.Alert) bool {
	if p.Objects == nil {
		return false
	}
	_, pod, exists := p.Objects.Current(state.KindPod, a.Namespace(), a.Labels.Get("pod"))
	return !exists || pod.Deleting != 0
}

// hasActiveSibling reports whether another pod of an alert's workload has the same alert, even if it is only pending.
func (p Pods) hasActiveSibling(a *alert.Alert) bool {
	if p.Active == nil {
		return false
	}
	return slices.ContainsFunc(p.Active(), func(other alert.Alert) bool {
		isInGroup := other.Name() == a.Name() && other.Namespace() == a.Namespace()
		return isInGroup && podsWorkload(&other) == podsWorkload(a) && other.Labels.Get("pod") != a.Labels.Get("pod")
	})
}
