package state

import (
	"cmp"
	"slices"
)

// A list of occurrences has the first denseOccurrences, and then the first in each sparseSeconds. The
// kubelet reports at most 25 events in a burst. Which ones are kept does not depend on later occurrences,
// nor on the order of merges.
const (
	denseOccurrences = 30
	sparseSeconds    = 20
	maxOccurrences   = denseOccurrences + EventInterval/sparseSeconds
)

// An Occurrence is the state of an [Event] at the end of one second.
type Occurrence struct {
	At int64 `json:"at"`
	// Count is the total until then, or 0 if that is unknown.
	Count int32 `json:"count,omitempty"`
	// Message is nil if it equals that of the previous occurrence or, for the first, that of the entry.
	Message *string `json:"message,omitempty"`
}

// mergeOccurrences returns the union of two lists, within the limit of a list.
func mergeOccurrences(a, b []Occurrence) []Occurrence {
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y Occurrence) int {
		return cmp.Or(cmp.Compare(x.At, y.At), cmp.Compare(y.Count, x.Count), cmp.Compare(y.text(), x.text()))
	})
	var kept []Occurrence
	for i, o := range all {
		switch {
		case i > 0 && o.At == all[i-1].At:
		case len(kept) >= denseOccurrences && o.At/sparseSeconds == all[i-1].At/sparseSeconds:
		default:
			kept = append(kept, o)
		}
	}
	return kept
}

func (o Occurrence) text() string {
	if o.Message == nil {
		return ""
	}
	return *o.Message
}

// withMessages returns a copy of a list in which no message is nil. message is that of the entry.
func withMessages(all []Occurrence, message string) []Occurrence {
	all = slices.Clone(all)
	current := &message
	for i := range all {
		current = cmp.Or(all[i].Message, current)
		all[i].Message = current
	}
	return all
}

// omitRepeatedMessages reverses [withMessages] in place.
func omitRepeatedMessages(all []Occurrence, message string) {
	for i, o := range all {
		if o.text() == message {
			all[i].Message = nil
		}
		message = o.text()
	}
}

// validOccurrences reports whether a list is sorted, within its limit, and in the interval of the time last.
func validOccurrences(all []Occurrence, last int64) bool {
	for i, o := range all {
		if o.At/EventInterval != last/EventInterval || i > 0 && o.At <= all[i-1].At {
			return false
		}
	}
	return len(all) <= maxOccurrences
}
