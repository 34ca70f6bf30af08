package silence

import (
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxLoading bounds the wait for the first lists, so that a failing one does not hold back messages for long.
const maxLoading = 3 * time.Minute

// Await announces that [Index.Replace] will be called for a kind.
func (x *Index) Await(kind state.Kind) {
	x.withLock(func() { x.awaited[kind] = true })
}

// Loading reports whether a new Index still waits for the silences of some kind.
func (x *Index) Loading() (loading bool) {
	x.withLock(func() { loading = len(x.awaited) > 0 && time.Since(x.created) < maxLoading })
	return loading
}

// StillCovers reports whether a silence that another Index has found for an alert still applies, although
// [Index.Find] does not return it. A new Index lacks the silences of objects that were deleted before its first
// list, and may lack their owners. The silence must have the scope [OfObject].
func (x *Index) StillCovers(earlier Silence, alertLabels, annotations labels.Labels) (covers bool) {
	now := time.Now()
	x.withLock(func() {
		if now.Sub(x.created) > afterDeletion {
			return
		}
		// The owners and the node of an unknown subject are assumed to be unchanged.
		related := slices.ContainsFunc(named(alertLabels), x.isUnknown) || slices.Contains(x.targetsOf(alertLabels, annotations, now), earlier.Object)
		switch {
		case !related:
		case !x.isListed(earlier.Object):
			covers = !earlier.Expired(now)
		default:
			covers = x.findOn([]state.Ref{earlier.Object}, alertLabels, annotations) != nil
		}
	})
	return covers
}

func (x *Index) isUnknown(object state.Ref) bool {
	if object.Kind.IsOfOperator() { // It has neither owners nor a node.
		return false
	}
	return x.objects.Latest(object.Kind, object.Namespace, object.Name) == nil
}

// isListed reports whether an object exists, and the Index has its silences. An object whose kind is not recorded
// is assumed to exist.
func (x *Index) isListed(object state.Ref) bool {
	if object.Kind.IsOfOperator() {
		return !x.awaited[object.Kind]
	}
	_, _, exists := x.objects.Current(object.Kind, object.Namespace, object.Name)
	return exists && !x.awaited[object.Kind]
}
