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

// A fleetHistory is the [summary.History] of all nodes.
type fleetHistory struct {
	ctx     context.Context
	querier *querier
}

// Read implements [summary.History]. It does not call use if the namespace is hidden.
func (h fleetHistory) Read(req query.Request, columns []model.Metric, use func(*query.Reader) error) error {
	a, err := h.querier.selectFleet(h.ctx, req)
	if isHidden(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer a.Close()
	return use(query.NewReader(req, a, columns))
}

// selectNewest runs a request for the newest values of a metric.
func (q *querier) selectNewest(ctx context.Context, req query.Request, m model.Metric, use func(*query.Reader) error) error {
	columns := summary.Columns(m)
	req.Metrics = model.MetricsOf(columns...)
	req.Newest(q.cfg.Resolution)
	return fleetHistory{ctx, q}.Read(req, columns, use)
}

// selectRange runs a request for the samples that a range needs.
func (q *querier) selectRange(ctx context.Context, req query.Request, needed summary.Range, use func(*query.Reader) error) error {
	return needed.Read(fleetHistory{ctx, q}, req, q.cfg.Resolution, func(series *query.Reader, _ int64) error { return use(series) })
}

// intervalsOf appends the intervals of one of a reader's series to dst. The newest values are fetched once per
// interval of the aggregator, so they must last that long even if the node's interval is shorter.
func (q *querier) intervalsOf(dst aggregate.Intervals, r *query.Reader, s *query.RunSeries) aggregate.Intervals {
	dst = summary.Intervals(dst, s)
	if r.Latest() {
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
