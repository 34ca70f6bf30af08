package alert

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

const whyRemoved = "its rule was removed or changed"

// failingSources returns the errors of the files and objects that have no rules in use.
func failingSources(all []rule.Error) []rule.Error {
	return slices.DeleteFunc(all, func(e rule.Error) bool { return e.Stale })
}

// unload ends the alerts of a rule that is no longer loaded. It holds them instead if the rule may still exist in one of
// the failing sources.
func (r *scheduled) unload(now time.Time, failing []rule.Error) {
	if slices.ContainsFunc(failing, r.mayBeIn) {
		r.holdAll(now, "its rule fails to load")
		return
	}
	r.endAll(now, whyRemoved)
}

// mayBeIn reports whether the rule may come from a source. The stored alerts do not name theirs.
func (r *scheduled) mayBeIn(source rule.Error) bool {
	if r.group.Origin != "" {
		return r.group.Origin == source.Origin
	}
	for _, e := range r.alerts {
		if source.Namespace != "" && e.Namespace() != source.Namespace {
			return false
		}
	}
	return true
}
