package promql

import (
	"context"

	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A useResult receives a result of the fleet and its reader, which are valid until it returns.
type useResult func(a *query.Result, series *query.Reader) error

// selectSamples runs a request. It does not call use if the namespace is hidden.
func (q *querier) selectSamples(ctx context.Context, req query.Request, columns []model.Metric, use useResult) error {
	a, err := q.selectFleet(ctx, req)
	if isHidden(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer a.Close()
	return use(a, query.NewReader(req, a, columns))
}

// selectNewest runs a request for the newest values of a metric.
func (q *querier) selectNewest(ctx context.Context, req query.Request, m model.Metric, use useResult) error {
	columns := summary.Columns(m)
	req.Metrics = model.MetricsOf(columns...)
	req.Newest(q.cfg.Resolution)
	return q.selectSamples(ctx, req, columns, use)
}

// selectRange runs a request for the samples that a range needs.
func (q *querier) selectRange(ctx context.Context, req query.Request, needed summary.Range, use useResult) error {
	h := &fleetHistory{ctx: ctx, querier: q, results: map[*query.Reader]*query.Result{}}
	return needed.Read(h, req, q.cfg.Resolution, func(series *query.Reader, _ int64) error {
		return use(h.results[series], series)
	})
}

// A fleetHistory is the [summary.History] of all nodes.
type fleetHistory struct {
	ctx     context.Context
	querier *querier
	results map[*query.Reader]*query.Result // of the reads in progress
}

func (h *fleetHistory) Read(req query.Request, columns []model.Metric, use func(*query.Reader) error) error {
	return h.querier.selectSamples(h.ctx, req, columns, func(a *query.Result, series *query.Reader) error {
		h.results[series] = a
		defer delete(h.results, series)
		return use(series)
	})
}

// intervalsOf appends the intervals of a series of a result to dst. The newest values are fetched once per
// interval of the aggregator, so they must last that long even if the node's interval is shorter.
func (q *querier) intervalsOf(dst aggregate.Intervals, a *query.Result, s *query.Series) aggregate.Intervals {
	dst = summary.Intervals(dst, s)
	if a.Slot != 0 {
		for i := range dst {
			dst[i].Length = max(dst[i].Length, q.cfg.Resolution)
		}
	}
	return dst
}

// holds reports whether a selector finds each sample for the default lookback of the sample's own interval.
func (q *querier) holds(hints *storage.SelectHints) bool {
	return hints.Range == 0 && q.session.defaultsLookback && !q.measured
}

// hold applies [summary.Hold] to the series of the set from the index first on, if the selector needs that.
func (q *querier) hold(set *seriesset.Set, first int, intervals aggregate.Intervals, hints *storage.SelectHints) error {
	lookback := q.session.opts.Lookback
	if !q.holds(hints) || !summary.NeedsHold(intervals, lookback) {
		return nil
	}
	for i := first; i < len(set.Series); i++ {
		s := set.Series[i]
		points := summary.Hold(nil, s.Points(), intervals, lookback)
		if err := set.Reserve(int64(cap(points)) * seriesset.PointBytes); err != nil {
			return err
		}
		set.Series[i] = seriesset.Sampled(s.Labels(), aggregate.Between(points, hints.Start, hints.End))
	}
	return nil
}
