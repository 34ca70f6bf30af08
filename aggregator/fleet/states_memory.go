package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A memoryReader reads the logs of nodes in memory for one query, through the recorder's indexes where they apply.
type memoryReader struct {
	recorder    *changelog.Recorder
	filter      *state.Filter
	skipHealthy bool
	// skipUneventful is set for a query of events.
	skipUneventful bool
	// hosts has the nodes of the pods that the filter names, if namesPods is set.
	hosts     map[string]bool
	namesPods bool
}

func (r *statesRun) newMemoryReader() *memoryReader {
	m := &memoryReader{recorder: r.recorder, filter: &r.query.Filter, skipHealthy: r.query.IgnoresHealthyPods()}
	m.skipUneventful = r.query.Events != nil
	m.hosts, m.namesPods = r.recorder.NodesOfPods(m.filter)
	return m
}

func (m *memoryReader) rulesOut(node string) bool { return m.namesPods && !m.hosts[node] }

// read returns the part of a node's log that the query needs.
func (m *memoryReader) read(node string) state.Log {
	switch {
	case m.rulesOut(node):
		return state.Log{Watched: m.recorder.Watched(node, m.filter)}
	case m.skipHealthy:
		return m.recorder.UnhealthyPods(node, m.filter)
	case m.skipUneventful:
		return m.recorder.EventfulLog(node, m.filter, nil)
	}
	return m.recorder.NodeLog(node, m.filter)
}

// selects reports whether the filter selects anything on a node, including the pods that read has skipped. log is its result.
func (m *memoryReader) selects(node string, log *state.Log) bool {
	if !isEmpty(log) {
		return true
	}
	skipsPods := m.skipHealthy || m.skipUneventful
	return skipsPods && !m.rulesOut(node) && m.recorder.HasHistories(node, m.filter)
}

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
