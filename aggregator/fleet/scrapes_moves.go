package fleet

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// withUnrecordedMoves completes the changes of a node that went down while no aggregator ran, or together with the only one. The
// next aggregator has moved its remote targets, without knowing which they were. The node's series show that.
//
// If a query also selects more than [eval.MaxTargetChanges] remote targets, some of those moves go unreported.
func (s *scrapes) withUnrecordedMoves(changes []eval.TargetChange, down period.Set) []eval.TargetChange {
	for _, p := range down {
		died := period.Period{From: p.From - eval.NoticeTime, To: p.From + 1}
		i := slices.IndexFunc(s.Breaks, func(b period.Period) bool { return b.From < died.To && died.From < b.To })
		isRecorded := func(c eval.TargetChange) bool { return c.Moved && died.From <= c.At && c.At < p.To }
		if i < 0 || s.Breaks[i].To >= p.To || slices.ContainsFunc(changes, isRecorded) {
			continue
		}
		changes = slices.Clone(changes)
		for _, t := range s.remote() {
			move := eval.TargetChange{Instance: targets.InstanceOf(t.Labels), At: s.Breaks[i].To, Removed: true, Moved: true, Interval: t.Interval}
			changes = append(changes, move)
		}
		slices.SortStableFunc(changes, func(a, b eval.TargetChange) int { return cmp.Compare(a.At, b.At) })
	}
	return changes
}

// selectRemote computes [scrapes.remote].
func (s *scrapes) selectRemote() []history.Target {
	return slices.DeleteFunc(s.fleet.Targets.Remote(), func(t history.Target) bool {
		return !slices.ContainsFunc(s.operations, func(o *eval.Operation) bool {
			_, selected := o.MissOf(t.Outline)
			return selected
		})
	})
}
