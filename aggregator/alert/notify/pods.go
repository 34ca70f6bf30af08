package notify

import (
	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Pods provides facts about the pods that alerts name. The zero value has none.
type Pods struct {
	Objects silence.Objects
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
