package promql

import (
	"cmp"
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
)

// A planQuery is a plan and nothing else. The engine would look for its values step by
// step, a million of a large namespace's pods, although they are the answer.
type planQuery struct {
	promql.Query // the engine's
	querier      *querier
	plan         *plan
}

// aggregated are the series of a plan, as a value in place of a [promql.Matrix].
type aggregated struct {
	series    []*series
	estimated bool // see [aggregate.Function.Estimates]
}

// Type implements [parser.Value].
func (aggregated) Type() parser.ValueType { return parser.ValueTypeMatrix }

// String implements [parser.Value].
func (aggregated) String() string { return "what nodes have aggregated" }

// Exec implements [promql.Query]: with what the engine would return or, over a time, with
// [aggregated].
func (p *planQuery) Exec(ctx context.Context) *promql.Result {
	set := &seriesSet{}
	result := &promql.Result{Err: cmp.Or(p.plan.fetch(ctx, p.querier, set), ctx.Err()), Warnings: set.warnings}
	if result.Err != nil {
		return result
	}
	var all []*series
	for _, found := range set.series {
		if s, _ := found.(*series); slices.ContainsFunc(s.values, isValue) {
			all = append(all, s)
		}
	}
	if p.plan.steps.every > 0 {
		slices.SortFunc(all, func(a, b *series) int { return labels.Compare(a.labels, b.labels) })
		estimated := slices.ContainsFunc(p.plan.parts, func(one part) bool { return one.question.Function.Estimates() })
		result.Value = aggregated{all, estimated}
		return result
	}
	now := make(promql.Vector, len(all))
	for i, s := range all {
		only := s.at(0)
		now[i] = promql.Sample{Metric: s.labels, T: only.T, F: only.V}
	}
	result.Value = now
	return result
}
