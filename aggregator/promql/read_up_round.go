package promql

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// freshMillis is the age below which a measurement makes up 1, whatever the node's interval is. The first zero lies in the last slot of
// the default lookback, which has at least a minute and at least four slots.
const freshMillis = 45_000

// upHistoryInRound is like [querier.upHistory] for a plain selector of a rule. It reads the measurements in the round of the other
// rules, and needs further requests only for the nodes whose last measurement does not decide their value.
//
// The snapshot cannot serve a rule, which is evaluated two slots before the newest values.
func (q *querier) upHistoryInRound(ctx context.Context, s catalog.Selection, req query.Request, hints *storage.SelectHints, down map[string]int64, set *seriesset.Set) (map[string]*nodeHistory, coverage.Coverage, error) {
	start := max(0, hints.Start-q.defaultLookback().Milliseconds())
	merger := eval.NewMerger(eval.Operation{Kind: eval.Select, Summary: true, Matchers: s.Matchers(model.Measured), Start: start, End: hints.End}, q.cfg.MaxSamples)
	merger.Charge(set.Reserve)
	outcomes, err := q.runSeries(ctx, merger)
	if err != nil || len(outcomes[0].Coverage.Nodes) != outcomes[0].Coverage.Expected {
		return q.upHistory(ctx, req, hints, down, set)
	}
	covered := outcomes[0].Coverage
	nodes := q.freshNodes(merger.Series(), hints.End)
	if err := set.Reserve(int64(len(nodes)) * seriesset.EntryBytes); err != nil {
		return nil, covered, err
	}

	undecided := undecidedNodes(&covered, nodes, down)
	during := period.Period{From: start / 1000, To: hints.End/1000 + 1}
	for name, l := range q.deletedNodes(ctx, req.Where) {
		if nodes[name] != nil || len(l.deleted().Within(during)) > 0 {
			undecided[name] = true
		}
	}
	maps.DeleteFunc(nodes, func(name string, _ *nodeHistory) bool { return undecided[name] })
	if len(undecided) == 0 {
		return nodes, covered, nil
	}
	req.Where = req.Where.And(model.NodeLabel, slices.Sorted(maps.Keys(undecided)))
	others, ofOthers, err := q.upHistory(ctx, req, hints, down, set)
	maps.Copy(nodes, others)
	covered.Missing = slices.DeleteFunc(covered.Missing, func(m coverage.Missing) bool { return undecided[m.Node] })
	covered.Missing = append(covered.Missing, ofOthers.Missing...)
	slices.SortFunc(covered.Missing, func(a, b coverage.Missing) int { return cmp.Compare(a.Node, b.Node) })
	covered.Lost = slices.DeleteFunc(covered.Lost, func(l coverage.Absence) bool { return undecided[l.Node] })
	covered.Lost = append(covered.Lost, ofOthers.Lost...)
	return nodes, covered, err
}

// freshNodes returns the last measurement of each node, if it is fresh at a time in Unix milliseconds.
func (q *querier) freshNodes(measured []labelled.Series, at int64) map[string]*nodeHistory {
	nodes := make(map[string]*nodeHistory, len(measured))
	for _, s := range measured {
		last := s.Points[max(0, len(s.Points)-1):]
		if len(last) > 0 && !last[0].IsStale() && at-last[0].T < freshMillis {
			n := q.newNodeHistory()
			n.points = last
			nodes[s.Labels.Get(model.NodeLabel)] = n
		}
	}
	return nodes
}

// undecidedNodes returns the expected nodes that are not fresh or have had an incident. It omits the nodes of which nothing was delivered,
// because a further request would fail too.
func undecidedNodes(covered *coverage.Coverage, fresh map[string]*nodeHistory, down map[string]int64) map[string]bool {
	undecided := map[string]bool{}
	for _, name := range covered.Nodes {
		if fresh[name] == nil || down[name] != 0 {
			undecided[name] = true
		}
	}
	for _, l := range covered.Lost {
		undecided[l.Node] = true
	}
	for _, m := range covered.Missing {
		hasData := responded(m) || m.CopyUntil != 0 || fresh[m.Node] != nil
		if hasData {
			undecided[m.Node] = true
		} else {
			delete(undecided, m.Node)
		}
	}
	return undecided
}
