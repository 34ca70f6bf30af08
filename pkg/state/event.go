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
	// Occurrences has the occurrences that were seen in the interval, sorted by time. If it is empty, they
	// are First, with an unknown count, and Last. Of frequent occurrences, it has only some.
	Occurrences []Occurrence `json:"occurrences,omitempty"`
	// Omissions has the values of Omitted over time, in the same way. If it is empty, Omitted applies
	// from First on.
	Omissions []Occurrence `json:"omissions,omitempty"`
	// Began is the time of the first occurrence in any interval, in Unix seconds. It only serves to find the
	// event's node: it is 0 if a kubelet has reported the event, and once the event is in a log.
	Began int64 `json:"-"`
}

// Compare orders by interval and UID. It returns 0 for two states of one entry.
func (e *Event) Compare(o *Event) int {
	return cmp.Or(cmp.Compare(e.Last/EventInterval, o.Last/EventInterval), cmp.Compare(e.UID, o.UID))
}

// Before returns Last, Count, Message and Omitted as they were before a time, in a copy of the entry without
// its lists. Later occurrences do not change the result. It returns false if no occurrence is that early.
func (e *Event) Before(t int64) (Event, bool) {
	then := *e
	then.Occurrences, then.Omissions = nil, nil
	if t/EventInterval > e.Last/EventInterval {
		return then, true
	}
	found := false
	for _, o := range withMessages(e.occurrences(), e.Message) {
		if o.At < t {
			then.Last, then.Count, then.Message = o.At, o.Count, o.text()
			found = true
		}
	}
	then.Omitted = 0
	for _, o := range e.omissions() {
		if o.At < t {
			then.Omitted = max(then.Omitted, o.Count)
		}
	}
	return then, found
}

// occurrences returns Occurrences, or what an empty list stands for.
func (e *Event) occurrences() []Occurrence {
	last := Occurrence{At: e.Last, Count: e.Count}
	switch {
	case len(e.Occurrences) > 0:
		return e.Occurrences
	case e.First < e.Last && e.First/EventInterval == e.Last/EventInterval:
		return []Occurrence{{At: e.First}, last}
	}
	return []Occurrence{last}
}

// omissions returns Omissions, or what an empty list stands for.
func (e *Event) omissions() []Occurrence {
	if len(e.Omissions) > 0 || e.Omitted == 0 {
		return e.Omissions
	}
	return []Occurrence{{At: e.occurrences()[0].At, Count: e.Omitted}}
}

// merge returns the union of an entry and an earlier state of it.
func (e *Event) merge(earlier *Event) Event {
	merged := *e
	merged.First = min(e.First, earlier.First)
	merged.Omitted = max(e.Omitted, earlier.Omitted)
	// The node and the workload are unknown once the object is gone.
	merged.Node = cmp.Or(e.Node, earlier.Node)
	merged.Workload = cmp.Or(e.Workload, earlier.Workload)

	// A list stays empty where that means the same, so that merging equal states changes nothing.
	merged.Occurrences, merged.Omissions = nil, nil
	occurrences := mergeOccurrences(withMessages(e.occurrences(), e.Message), withMessages(earlier.occurrences(), earlier.Message))
	omitRepeatedMessages(occurrences, merged.Message)
	if len(e.Occurrences)+len(earlier.Occurrences) > 0 || !slices.Equal(occurrences, merged.occurrences()) {
		merged.Occurrences = occurrences
	}
	omissions := mergeOccurrences(e.omissions(), earlier.omissions())
	if len(e.Omissions)+len(earlier.Omissions) > 0 || !slices.Equal(omissions, merged.omissions()) {
		merged.Omissions = omissions
	}
	return merged
}

// mergeEvents sorts events, and joins the states of each entry. It reuses the slice.
func mergeEvents(all []Event) []Event {
	slices.SortFunc(all, func(a, b Event) int {
		return cmp.Or(a.Compare(&b), cmp.Compare(a.Count, b.Count), cmp.Compare(a.Last, b.Last), cmp.Compare(a.Message, b.Message))
	})
	merged := all[:0]
	for _, e := range all {
		if n := len(merged) - 1; n >= 0 && merged[n].Compare(&e) == 0 {
			merged[n] = e.merge(&merged[n])
		} else {
			merged = append(merged, e)
		}
	}
	return merged
}
