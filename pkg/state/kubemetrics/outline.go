package kubemetrics

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// NeedsOnlyOutlines reports whether the series are the same for the [state.History.Outline] of each pod. It
// may return false although they are.
func (s *Selection) NeedsOnlyOutlines() bool {
	return !slices.ContainsFunc(s.Families, func(name string) bool {
		switch name {
		case "kube_pod_created", "kube_pod_labels", "kube_pod_owner", "namespace_workload_pod:kube_pod_owner:relabel":
			return false
		default:
			f := Lookup(name)
			return f == nil || f.Kind == state.KindPod
		}
	})
}
