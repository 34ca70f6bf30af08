package promql

import (
	"context"
	"time"

	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// fetchScraped adds a selector's scraped series to the set.
func (q *querier) fetchScraped(ctx context.Context, m selector.Selector, hints *storage.SelectHints, set *seriesset.Set) error {
	if !m.Scraped || hints.End < max(0, hints.Start) {
		return nil
	}
	op := eval.Operation{Kind: eval.Select, Scraped: true, Matchers: m.Matchers, Start: max(0, hints.Start), End: hints.End, Optional: q.scrapedIsOptional(m)}
	switch {
	case q.measured && hints.Range == 0: // The latest sample may be older than the lookback.
		if oldest := op.End - labelled.ScrapedLifetime.Milliseconds(); op.Start >= oldest {
			op.Start = oldest
			op.Lookback = labelled.ScrapedLifetime + time.Millisecond // Only that sample counts for the coverage.
		}
	case q.measured:
	case hints.Range > 0:
		op.Window = time.Duration(hints.Range) * time.Millisecond
	default:
		op.Lookback, op.DefaultLookback = q.session.opts.Lookback, q.session.defaultsLookback
	}
	if op.Window > 0 {
		op.Function = aggregate.Function(hints.Func)
	}
	if !q.measured && !q.hasSubquery { // The steps of a subquery do not begin with its range.
		op.Step = time.Duration(hints.Step) * time.Millisecond
	}
	all, outcome, err := q.selectSeries(ctx, op, set)
	if err != nil {
		return err
	}
	for _, s := range all {
		points := s.Points
		if op.DefaultLookback {
			points = eval.HoldScraped(nil, points, op.Lookback)
			if err := set.Reserve(int64(cap(points)) * seriesset.PointBytes); err != nil {
				return err
			}
		}
		points = aggregate.Between(points, op.Start, op.End)
		if len(points) == 0 {
			continue
		}
		if err := set.Add(seriesset.Sampled(s.Labels, points)); err != nil {
			return err
		}
	}
	return q.reportMissing(&outcome.Coverage, set)
}

// scrapedIsOptional reports whether time without scraping is no gap in a selector's result, because that also matches
// other metrics.
func (q *querier) scrapedIsOptional(m selector.Selector) bool {
	known := m.CountKnown()
	if m.Matchers.Required(model.NameLabel) == "" { // A rule that happens to match must not hide the gap.
		known -= len(m.Recorded)
	}
	return q.resolver.View.Optional || (known > 0 && !m.Shared)
}

// addScrapedFetches reads a selector's scraped series, and adds a fetch for each of their metrics. Only the nodes know
// the names, so all these series are in memory at once.
func (q *querier) addScrapedFetches(ctx context.Context, m selector.Selector, hints *storage.SelectHints, fetches map[string][]fetchFunc) error {
	if !m.Scraped {
		return nil
	}
	all := q.newSet()
	if err := q.fetchScraped(ctx, m, hints, all); err != nil {
		return err
	}
	for _, s := range all.Series {
		name := s.Labels().Get(model.NameLabel)
		fetches[name] = append(fetches[name], func(_ context.Context, set *seriesset.Set) error { return set.Add(s) })
	}
	return nil
}
