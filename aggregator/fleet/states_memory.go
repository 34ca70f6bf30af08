package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Current passes the selected part of each log in memory to visit, and sends no request. The logs have
// all current objects, but only the history that is still in memory. The result lists the kinds that
// are not watched now. The scope applies as in [Scoped.States].
func (s *Scoped) Current(ctx context.Context, f state.Filter, visit func(state.Log)) ([]coverage.Absence, error) {
	scope, err := scopeStates(ctx, s.policy.Scope(ctx), f)
	if err != nil {
		return nil, err
	}
	recorder, now := s.fleet.recorder(), time.Now().Unix()
	var unwatched []coverage.Absence
	for _, kind := range scope.filter.Kinds {
		for _, g := range recorder.Gaps(kind, period.Period{From: now, To: now + 1}) {
			unwatched = append(unwatched, coverage.Absence{Kind: string(kind), From: g.From, To: g.To, Why: g.Reason})
		}
		if kind != state.KindNode && scope.wants("") {
			log, _ := recorder.KindLog(kind, &scope.filter)
			visit(log)
		}
	}
	if slices.ContainsFunc(scope.filter.Kinds, onNodes) {
		for _, node := range recorder.Nodes() {
			if scope.wants(node) {
				visit(recorder.NodeLog(node, &scope.filter))
			}
		}
	}
	return unwatched, nil
}
