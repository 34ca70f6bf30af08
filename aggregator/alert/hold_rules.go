package alert

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// failedRules holds the recording rules whose series one evaluation may lack. It is immutable.
type failedRules struct {
	ids map[recording.ID]bool
	// namespaces has the same rules by their namespace, which is empty for trusted ones.
	namespaces map[string][]recording.ID
}

func newFailedRules(ids map[recording.ID]bool) failedRules {
	f := failedRules{ids: ids, namespaces: map[string][]recording.ID{}}
	for id := range ids {
		f.namespaces[id.Namespace] = append(f.namespaces[id.Namespace], id)
	}
	return f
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
		names = append(names, first.Name+" in "+cmp.Or(namespace, "the trusted rules"))
	}
	if len(names) == 0 {
		return ""
	}
	return "see " + obs.Some(names, len(names))
}
