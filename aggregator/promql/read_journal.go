package promql

import (
	"context"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// eachSupplied calls each with the selector's series in the journal. A selector of these metrics alone
// gets a warning for the time before the journal.
func (q *querier) eachSupplied(ctx context.Context, m selector.Selector, p period.Period, set *seriesset.Set, each spanFunc) error {
	if len(m.Supplied) == 0 {
		return nil
	}
	visible, err := q.fleet.Policy().Scope(ctx).Alerts(ctx)
	if isHidden(err) {
		return nil
	}
	if err != nil {
		return err
	}
	found, since := q.cfg.Journal.Spans(p, func(l labels.Labels) bool {
		return ctx.Err() == nil && slices.Contains(m.Supplied, l.Get(model.NameLabel)) && visible(l.Get("namespace")) &&
			m.Matchers.MatchSeries(l)
	})
	for _, l := range slices.SortedFunc(maps.Keys(found), labels.Compare) {
		if err := each(l, found[l]); err != nil {
			return err
		}
	}
	if p.From >= since || len(m.Supplied) < m.Count() {
		return ctx.Err()
	}
	var covered coverage.Coverage
	for _, name := range m.Supplied {
		covered.Unwatched = append(covered.Unwatched, coverage.Absence{
			Kind: name, From: p.From, To: min(p.To, since), Why: coverage.WhyOnlyInMemory,
		})
	}
	return q.reportMissing(&covered, set)
}
