package alert

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// prospectOf returns the prospect of a rule with some lacks.
func (m *Manager) prospectOf(j job, lacks []promql.Lack) Prospect {
	onlyUnwatched := true
	onlyHidden := true
	for _, l := range lacks {
		onlyUnwatched = onlyUnwatched && m.isUnwatched(l)
		onlyHidden = onlyHidden && reach.IsHidden(l, j.group.Namespace)
	}
	switch {
	case onlyUnwatched:
		return NeedsWatch
	case onlyHidden && m.prober.mayAppear(j.needs.probes):
		return NeedsSeries
	}
	return NeedsChange
}

// isUnwatched reports whether the reason of a lack is that a kind is not watched.
func (m *Manager) isUnwatched(l promql.Lack) bool {
	if m.env.Objects == nil {
		return false
	}
	return slices.ContainsFunc(state.Kinds(), func(kind state.Kind) bool {
		err := m.env.Objects.Unrecorded(kind)
		return err != nil && err.Error() == l.Why
	})
}
