package state

import (
	"cmp"
	"slices"
)

// EventInterval is the time in which the repetitions of an event are one entry, in seconds.
const EventInterval = 600

// An Event is a Kubernetes event of type Warning. An event that repeats has one entry for each
// [EventInterval].
type Event struct {
	UID string `json:"uid"`
	// Object is the subject of the event. Node and Workload are those of the object, if it has any.
	Object   Ref    `json:"object"`
	Node     string `json:"node,omitempty"`
	Workload Owner  `json:"workload,omitzero"`
	// Container is set if the event concerns one container of a pod.
	Container string `json:"container,omitempty"`
	Reason    string `json:"reason"`
	Message   string `json:"message,omitempty"`
	// First and Last are the earliest and the latest occurrence that were seen in the interval.
	First int64 `json:"first"`
	Last  int64 `json:"last"`
	// Count is the number of occurrences until Last, including those of earlier intervals.
	Count int32 `json:"count"`
	// Omitted counts other events about the object in this interval that exceeded the rate limit.
	Omitted int32 `json:"omitted,omitempty"`
}

// Compare orders by interval and UID. It returns 0 for two states of one entry.
func (e *Event) Compare(o *Event) int {
	return cmp.Or(cmp.Compare(e.Last/EventInterval, o.Last/EventInterval), cmp.Compare(e.UID, o.UID))
}

// mergeEvents sorts events, and joins the states of each entry. It reuses the slice.
func mergeEvents(all []Event) []Event {
	slices.SortFunc(all, func(a, b Event) int {
		return cmp.Or(a.Compare(&b), cmp.Compare(a.Count, b.Count), cmp.Compare(a.Last, b.Last))
	})
	merged := all[:0]
	for _, e := range all {
		if n := len(merged) - 1; n >= 0 && merged[n].Compare(&e) == 0 {
			e.First, e.Omitted = min(e.First, merged[n].First), max(e.Omitted, merged[n].Omitted)
			merged = merged[:n]
		}
		merged = append(merged, e)
	}
	return merged
}
