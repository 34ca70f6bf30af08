package alert

import "github.com/rollcall-metrics/rollcall/aggregator/promql"

// prospectOf returns the prospect of a rule with some lacks.
func (m *Manager) prospectOf(j job, lacks []promql.Lack) Prospect {
	onlyUnwatched := true
	onlyHidden := true
	for _, l := range lacks {
		onlyUnwatched = onlyUnwatched && l.Unwatched
		onlyHidden = onlyHidden && l.Hidden
	}
	switch {
	case onlyUnwatched:
		return NeedsWatch
	case onlyHidden && m.prober.mayAppear(j.needs.probes):
		return NeedsSeries
	}
	return NeedsChange
}
