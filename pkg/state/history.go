package state

import (
	"cmp"
	"iter"
	"math"
	"reflect"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A History holds the versions of one object.
type History struct {
	Ref
	// Versions is not empty. It is sorted by Serial, and At never decreases.
	Versions []Version `json:"versions"`
}

// A Version is the state of an object from one change until the next.
type Version struct {
	// Serial is the resource version.
	Serial uint64 `json:"serial"`
	// At is the time at which an aggregator first saw the version.
	At int64 `json:"at"`
	// Object is nil if the object has left the log: it was deleted or, in the log of unscheduled
	// pods, scheduled. If no aggregator saw that happen, Serial is that of the previous version.
	Object *Object `json:"object,omitempty"`
}

// States yields each state and its period, oldest first. The period of a state that was replaced
// within a second is empty. That of the current state ends at [math.MaxInt64]. The periods may include
// time that is not in [Log.Watched].
func (h *History) States() iter.Seq2[period.Period, *Object] {
	return func(yield func(period.Period, *Object) bool) {
		for i, v := range h.Versions {
			if v.Object != nil && !yield(period.Period{From: v.At, To: h.until(i)}, v.Object) {
				return
			}
		}
	}
}

// until returns the end of version i.
func (h *History) until(i int) int64 {
	if i+1 < len(h.Versions) {
		return h.Versions[i+1].At
	}
	return math.MaxInt64
}

// Last returns the last state of the object, even if it was deleted, or nil if there is none.
func (h *History) Last() *Object {
	for _, v := range slices.Backward(h.Versions) {
		if v.Object != nil {
			return v.Object
		}
	}
	return nil
}

// Ended returns the time at which the object left the log, or 0 if it has not.
func (h *History) Ended() int64 {
	if last := h.Versions[len(h.Versions)-1]; last.Object == nil {
		return last.At
	}
	return 0
}

// Within returns the versions that begin in a period, and the one before them. It returns false if
// the object did not exist in the period.
func (h *History) Within(p period.Period) (History, bool) {
	first := 0
	for first+1 < len(h.Versions) && h.Versions[first+1].At < p.From {
		first++
	}
	end := first
	for end < len(h.Versions) && h.Versions[end].At < p.To {
		end++
	}
	part := History{h.Ref, h.Versions[first:end:end]}
	return part, part.Last() != nil
}

// cutInferredEnd removes an end that no aggregator saw, and returns its time, or 0. It is only the latest
// time at which the object may have ended, so another log may show an earlier one.
func cutInferredEnd(all []Version) (_ []Version, end int64) {
	n := len(all) - 1
	if n < 1 || all[n].Object != nil || all[n].Serial != all[n-1].Serial {
		return all, 0
	}
	return all[:n], all[n].At
}

// mergeVersions sorts the versions of one object, and removes repetitions. It reuses the slice.
func mergeVersions(all []Version) []Version {
	ends := func(v Version) int {
		if v.Object == nil {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(all, func(a, b Version) int {
		return cmp.Or(cmp.Compare(a.Serial, b.Serial), cmp.Compare(ends(a), ends(b)), cmp.Compare(a.At, b.At))
	})
	var previous Version
	merged := all[:0]
	for i, v := range all {
		switch n := len(merged) - 1; {
		case v.Object == nil && i > 0 && previous.Serial == v.Serial && previous.Object != nil && previous.At > v.At:
			continue // The object was seen after its supposed end.
		case n < 0:
			merged = append(merged, v)
		case v.Object != nil && merged[n].Object != nil && v.Serial == merged[n].Serial:
			merged[n].Object = preferred(merged[n].Object, v.Object)
		case reflect.DeepEqual(v.Object, merged[n].Object):
			merged[n].At = min(merged[n].At, v.At)
			if v.Object == nil {
				merged[n].Serial = v.Serial
			}
		default:
			merged = append(merged, v)
		}
		previous = v
	}
	for i := len(merged) - 2; i >= 0; i-- { // Two aggregators' clocks and delays differ.
		merged[i].At = min(merged[i].At, merged[i+1].At)
	}
	return merged
}

// preferred chooses between two records of one version. They differ if only one aggregator had
// already seen the owner's owner, or if an earlier release has dropped [Resource.Conditions].
func preferred(a, b *Object) *Object {
	areResources := a.Resource != nil && b.Resource != nil
	hasMoreConditions := areResources && len(b.Resource.Conditions) > len(a.Resource.Conditions)
	if len(b.Owners) > len(a.Owners) || hasMoreConditions {
		return b
	}
	return a
}
