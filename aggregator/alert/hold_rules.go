package alert

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// failedRules holds the recording rules whose series one evaluation may lack. It is immutable.
type failedRules struct {
	ids map[recording.ID]bool
	// namespaces has the same rules by their namespace, which is empty for trusted ones.
	namespaces map[string][]recording.ID
	// since has, by namespace, the first of the evaluations in a row in which any of its rules has failed.
	since map[string]time.Time
	// anySince is the same for all rules.
	anySince time.Time
}

// next returns the failures of the following evaluation.
func (f *failedRules) next(at time.Time, ids map[recording.ID]bool) failedRules {
	if len(ids) == 0 {
		return failedRules{}
	}
	next := failedRules{ids: ids, namespaces: map[string][]recording.ID{}, since: map[string]time.Time{}}
	next.anySince = cmp.Or(f.anySince, at)
	for id := range ids {
		next.namespaces[id.Namespace] = append(next.namespaces[id.Namespace], id)
		next.since[id.Namespace] = cmp.Or(f.since[id.Namespace], at)
	}
	return next
}

// beganAfter reports whether rules that may decide an alert of a namespace have begun to fail after a time.
func (f *failedRules) beganAfter(namespace string, t time.Time) bool {
	if namespace == "" { // Teams that fail in turn must not delay the alert for good.
		return f.anySince.After(t) || f.since[""].After(t)
	}
	return f.since[namespace].After(t) || f.since[""].After(t)
}

// concern reports whether the series of a failed rule may decide an alert of a namespace, which may be empty. It ignores
// some rules.
func (f *failedRules) concern(namespace string, ignored map[recording.ID]bool) bool {
	counts := func(id recording.ID) bool { return !ignored[id] }
	for owner, ids := range f.namespaces {
		mayDecide := owner == namespace || owner == "" || namespace == ""
		if mayDecide && slices.ContainsFunc(ids, counts) {
			return true
		}
	}
	return false
}

// hint names a rule of each namespace. Alerts must not have it, because teams see them.
func (f *failedRules) hint() string {
	var names []string
	for _, namespace := range slices.Sorted(maps.Keys(f.namespaces)) {
		first := slices.MinFunc(f.namespaces[namespace], func(a, b recording.ID) int { return cmp.Compare(a.Name, b.Name) })
		names = append(names, cmp.Or(first.Name, "what is not loaded")+" in "+cmp.Or(namespace, "the trusted rules"))
	}
	if len(names) == 0 {
		return ""
	}
	return "see " + obs.Some(names, len(names))
}
