package promql

import (
	"context"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/cache"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
)

// addMachines evaluates the expression over the scraped series, and merges the result into the groups of the cluster's nodes.
// The two parts are cached separately, so a new machine invalidates neither.
func (p *pushdown) addMachines(ctx context.Context, q *querier, at seriesset.Steps, groups cache.Groups, set *seriesset.Set) error {
	result, err := q.in(selector.View{OnlyScraped: true, Optional: true}).evaluateAt(ctx, p.Text, at)
	if err != nil {
		return err
	}
	defer result.evaluation.release()
	for _, s := range result.matrix() {
		if err := set.Reserve(int64(seriesset.EntryBytes + at.Count()*seriesset.ValueBytes)); err != nil {
			return err
		}
		values := eval.NoValues(at.Count())
		copy(values, groups[s.Metric]) // The original may be in the cache.
		combine(p.Op.Operator, values, s.Floats, at)
		groups[s.Metric] = values
	}
	return q.reportMissing(&result.Coverage, set)
}
