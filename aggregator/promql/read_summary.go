package promql

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// cores returns the number of cores of each node. It is empty if Node objects are unavailable.
func (q *querier) cores(ctx context.Context) map[string]catalog.Cores {
	all := map[string]catalog.Cores{}
	if nodes := q.nodes(ctx); nodes != nil {
		for n := range nodes {
			for _, m := range append(slices.Clip(n.Earlier), n) {
				machine := catalog.Machine{From: m.Periods.Bounds().From * 1000, Cores: int(hardware.AmountOf(m.Capacity, "cpu"))}
				all[n.Name] = append(all[n.Name], machine)
			}
		}
	}
	return all
}

// errTooNew reports that the newest values were measured after the time of a query.
var errTooNew = errors.New("the newest values are too new")

// fetch adds the series of a selection to the set.
func (q *querier) fetch(ctx context.Context, s catalog.Selection, hints *storage.SelectHints, set *seriesset.Set) error {
	if s.Family.Name == catalog.UpName {
		return q.fetchUp(ctx, s, hints, set)
	}
	req := query.Request{Query: s.Query, ByNode: true, Until: hints.End / 1000, Timeout: q.session.opts.Timeout}
	var earlier time.Duration
	if q.measured && s.Family.Derived != nil && s.Family.Derived.Idle {
		earlier = catalog.IdleHistory
	}
	if hints.Step == 0 && hints.Range == 0 && earlier == 0 && catalog.SnapshotHas(s.Family.Metric, hints.End, q.cfg.Resolution) {
		before := *set
		if err := q.fetchNewest(ctx, s, req, hints, set); !errors.Is(err, errTooNew) {
			return err
		}
		set.Restore(before)
	}
	req.Ends = req.Pods && (hints.Range == 0 || hints.Func == "" || summary.IsRare(s.Family.Metric)) // see [summary.Reader.Ends]
	needed := summary.Range{Metric: s.Family.Metric, Start: max(0, hints.Start) - earlier.Milliseconds(), End: hints.End}
	if q.holds(hints) {
		needed.Lookback = q.session.opts.Lookback
	}
	return q.selectRange(ctx, req, needed, func(series *query.Reader) error {
		return q.add(ctx, s, series, hints, set)
	})
}

// fetchNewest adds the newest values of a selection to the set, or returns errTooNew.
func (q *querier) fetchNewest(ctx context.Context, s catalog.Selection, req query.Request, hints *storage.SelectHints, set *seriesset.Set) error {
	return q.selectNewest(ctx, req, s.Family.Metric, func(series *query.Reader) error {
		if series.Result().Slot*1000 > hints.End { // Pods may have ended since.
			return errTooNew
		}
		return q.add(ctx, s, series, hints, set)
	})
}

// add adds the series of a result to the set. They have no points after hints.End. If that would omit any
// of the newest values, add returns errTooNew.
func (q *querier) add(ctx context.Context, s catalog.Selection, series *query.Reader, hints *storage.SelectHints, set *seriesset.Set) error {
	a, end := series.Result(), hints.End
	// Functions ignore stale markers, and a counter that is resampled must have none.
	marksEnds := (hints.Range == 0 || hints.Func == "") && !s.Family.IsPerCore()
	var b labels.ScratchBuilder
	var points []aggregate.Point
	var intervals aggregate.Intervals
	var cores map[string]catalog.Cores
	if s.Family.IsPerCore() {
		cores = q.cores(ctx)
	}
	for found := range series.Runs() {
		if s.Of&found.Kind == 0 {
			continue
		}
		if q.measured {
			points = summary.Measurements(points[:0], found, s.Family.Metric)
		} else {
			points = summary.Points(points[:0], found, s.Family.Metric)
			intervals = q.intervalsOf(intervals[:0], series, found)
		}
		for _, vacancy := range a.Vacancies[found.Node] {
			if marksEnds {
				points = aggregate.EndUntil(points, vacancy.From*1000, vacancy.To*1000)
			}
		}
		if ended := a.Ended[found.Node]; ended != 0 && marksEnds {
			points = aggregate.EndAt(points, ended*1000)
		}
		for len(points) > 0 && points[len(points)-1].T > end {
			if series.Latest() {
				return errTooNew
			}
			points = points[:len(points)-1]
		}
		if len(points) == 0 {
			continue
		}
		if q.points.Add(int64(len(points))) > int64(q.cfg.MaxSamples) {
			return &TooManySamplesError{q.cfg.MaxSamples}
		}
		if err := set.Reserve(int64(len(points)) * seriesset.PointBytes); err != nil {
			return err
		}
		l := s.Family.Labels(&b, &found.Entity)
		first := len(set.Series)
		var err error
		if d := s.Family.Derived; d != nil {
			err = d.Derive(l, s.Original, found, points, cores[found.Node], intervals, hints, set)
		} else {
			err = set.Add(seriesset.Sampled(l, slices.Clone(points)))
		}
		if err != nil {
			return err
		}
		if err := q.hold(set, first, intervals, hints); err != nil {
			return err
		}
	}
	return cmp.Or(ctx.Err(), q.reportMissing(&a.Coverage, set))
}

// newest calls each with every current node or pod of a selection. It reads the newest scrape, which
// has a measurement time for every entity. A pod that has moved has one series.
func (q *querier) newest(ctx context.Context, s *summary.Selection, set *seriesset.Set, each func(*query.Series) error) error {
	req := query.Request{Query: s.Query, Timeout: q.session.opts.Timeout}
	columns := []model.Metric{model.Measured}
	req.Newest(q.cfg.Resolution)
	a, err := q.selectFleet(ctx, req)
	if isHidden(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer a.Close()
	for found := range query.NewReader(req, a, columns).Series() {
		if s.Of&found.Kind == 0 {
			continue
		}
		if err := each(found); err != nil {
			return err
		}
	}
	return cmp.Or(ctx.Err(), q.reportMissing(&a.Coverage, set))
}
