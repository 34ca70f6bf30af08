package changelog

import "github.com/rollcall-metrics/rollcall/pkg/state"

// The sizes below estimate the heap, in bytes. Their constants are those of the structs on a 64-bit
// machine, rounded up to allow for short strings. Parts that versions share count for each of them,
// because they are not shared after a handover.

// historySize returns the size of a history without its current version.
func historySize(h *state.History) (size int) {
	for i, v := range h.Versions {
		switch {
		case v.Object == nil:
			size += 256 + len(h.Namespace) + len(h.Name) + len(h.UID)
		case i+1 < len(h.Versions):
			size += objectSize(v.Object)
		}
	}
	return size
}

func objectSize(o *state.Object) int {
	size := 144 + labelsSize(o.Labels) + 80*len(o.Owners)
	if p := o.Pod; p != nil {
		size += 400 + 80*(len(p.Conditions)+len(p.Spec.Claims)) + 32*(len(p.Spec.Requests)+len(p.Spec.Limits)+len(p.Spec.Overhead))
		for _, c := range p.Spec.Containers {
			size += 112 + len(c.Image) + 32*(len(c.Requests)+len(c.Limits))
		}
		for _, c := range p.Containers {
			size += 192 + len(c.ID) + len(c.Image) + len(c.ImageID)
		}
	}
	if n := o.Node; n != nil {
		size += 512 + 96*(len(n.Taints)+len(n.Conditions)) + 40*(len(n.Capacity)+len(n.Allocatable))
	}
	if r := o.Resource; r != nil {
		size += 80 + 96*(len(r.Images)+len(r.Conditions))
		for _, s := range r.Samples {
			size += 48 + len(s.Metric) + labelsSize(s.Labels)
		}
	}
	if a := o.Alert; a != nil {
		size += 80 + 16*(len(a.Firing)+len(a.Silenced))
	}
	if u := o.Unscraped; u != nil {
		size += 96 + len(u.Node) + len(u.Why)
	}
	return size
}

func labelsSize(labels state.Labels) (size int) {
	for _, l := range labels {
		size += 40 + len(l[0]) + len(l[1])
	}
	return size
}

func eventSize(e *state.Event) int {
	size := 448 + len(e.Object.Namespace) + len(e.Object.Name) + len(e.Reason) + len(e.Message)
	size += 32 * (len(e.Occurrences) + len(e.Omissions)) // 24 bytes each, and spare capacity
	for _, o := range e.Occurrences {
		if o.Message != nil {
			size += 16 + len(*o.Message)
		}
	}
	return size
}
