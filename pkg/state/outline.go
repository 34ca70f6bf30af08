package state

import (
	"cmp"
	"reflect"
)

// Outline returns the history of a pod without the steps of a regular start and stop, which usually leaves
// two states. It keeps the labels, the owners and the specification; when the pod began, and when and how it
// finished; and all restarts, failures and disruptions. It lacks addresses, IDs, readiness, waiting reasons,
// and the phases of an unfinished pod.
func (h *History) Outline() History {
	outline := History{Ref: h.Ref}
	var previous *Object
	for _, v := range h.Versions {
		if v.Object != nil {
			v.Object = outlineOf(v.Object)
			if previous != nil && sameOutline(previous, v.Object, h.Versions[0].At) {
				continue
			}
		}
		outline.Versions = append(outline.Versions, v)
		previous = v.Object
	}
	return outline
}

// outlineOf returns a pod with only the fields of an outline.
func outlineOf(o *Object) *Object {
	p := o.Pod
	outline := *o
	outline.Pod = &Pod{Node: p.Node, KubeletUID: p.KubeletUID, Spec: p.Spec, Reason: p.Reason, Started: p.Started}
	if p.Finished() {
		outline.Pod.Phase = p.Phase
	}
	for _, c := range p.Conditions {
		if c.Type == "DisruptionTarget" {
			outline.Pod.Conditions = append(outline.Pod.Conditions, c)
		}
	}
	for _, c := range p.Containers {
		failed := c.Terminated != nil && (c.Terminated.ExitCode != 0 || c.Terminated.Reason == OOMKilled)
		if p.Finished() || failed || c.Restarts > 0 || c.Last != nil {
			status := ContainerStatus{Name: c.Name, Restarts: c.Restarts, Running: c.Running, Terminated: c.Terminated, Last: c.Last}
			outline.Pod.Containers = append(outline.Pod.Containers, status)
		}
	}
	return &outline
}

// sameOutline compares two results of outlineOf. The deletion timestamp matters only together with a
// termination, and the start only if it precedes the time at which the pod was first seen.
func sameOutline(a, b *Object, seen int64) bool {
	normalize := func(o Object) Object {
		pod := *o.Pod
		pod.Started = min(cmp.Or(pod.Started, seen), seen)
		o.Pod, o.Deleting = &pod, 0
		return o
	}
	return reflect.DeepEqual(normalize(*a), normalize(*b))
}
