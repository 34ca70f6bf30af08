package promql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A querier reads the series of one operation. It implements [storage.Querier].
type querier struct {
	*Evaluator
	session *Session
	memory  *budget.Account
	period  Period        // the default time range; see [Session.Querier]
	points  *atomic.Int64 // raw samples read so far
	// measured is set if another system stores the samples. It gets no interpolated or extrapolated
	// points, because a later measurement may contradict them.
	measured bool
	// longMatrix is set if the query is a range selector of more than [denseMatrix].
	longMatrix bool

	covered *sharedUnion // see [Result.Coverage]
	// warnsOnce is set if one warning for covered replaces those of the selectors.
	warnsOnce bool
}

func (s *Session) querier() *querier {
	return &querier{Evaluator: s.evaluator, session: s, memory: s.opts.Account, points: new(atomic.Int64), covered: s.newUnion()}
}

func (q *querier) newSet() *seriesSet { return &seriesSet{memory: q.memory} }

// fetchAll adds the series that match to the set.
func (q *querier) fetchAll(ctx context.Context, ms []*labels.Matcher, hints *storage.SelectHints, set *seriesSet) error {
	m := q.available(q.newSelector(ctx, ms))
	q = q.reading(m)
	for _, s := range m.samples {
		if err := q.fetch(ctx, s, hints, set); err != nil {
			return err
		}
	}
	if err := q.fetchObjects(ctx, m, hints, set); err != nil {
		return err
	}
	if err := q.fetchCollected(ctx, m, hints, set); err != nil {
		return err
	}
	for _, r := range m.rules {
		if err := q.fetchRule(ctx, r, ms, hints, set); err != nil {
			return err
		}
	}
	for _, rules := range byName(m.recorded) {
		if err := q.fetchRecorded(ctx, rules, ms, hints, set); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// selectFleet queries the fleet. The parts of the result end early when ctx does, so the caller
// must check ctx after it has read them.
func (q *querier) selectFleet(ctx context.Context, req query.Request) (*query.Result, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	req.AnyDelay = true
	a, err := q.fleet.Select(ctx, req)
	if err == nil {
		parts := a.Parts
		a.Parts = func(yield func(*query.Part, error) bool) {
			for p, err := range parts {
				if ctx.Err() != nil || !yield(p, err) {
					return
				}
			}
		}
	}
	return a, err
}

// errTooNew reports that the newest values were measured after the time of a query.
var errTooNew = errors.New("the newest values are too new")

// snapshotHas reports whether the aggregator's snapshot is likely to have the values of a metric at
// a time in Unix milliseconds.
func (e *Evaluator) snapshotHas(metric model.Metric, t int64) bool {
	return !summary.IsRare(metric) && time.Since(time.UnixMilli(t)) < e.cfg.Resolution
}

// fetch adds the series of a selection to the set.
func (q *querier) fetch(ctx context.Context, s selection, hints *storage.SelectHints, set *seriesSet) error {
	if s.family.Name == upName {
		return q.fetchUp(ctx, s, hints, set)
	}
	req := query.Request{Query: s.Query, ByNode: true, Timeout: q.session.opts.Timeout}
	req.Metrics = model.MetricsOf(summary.Columns(s.family.Metric)...)
	var earlier time.Duration
	if q.measured && s.family.derived != nil && s.family.derived.idle {
		earlier = idleHistory
	}
	if hints.Step == 0 && hints.Range == 0 && earlier == 0 && q.snapshotHas(s.family.Metric, hints.End) {
		newest, before := req, *set
		newest.Newest(q.cfg.Resolution)
		if err := q.read(ctx, s, newest, hints, set); !errors.Is(err, errTooNew) {
			return err
		}
		set.restore(before)
	}
	req.From, req.To = summary.Span(s.family.Metric, hints.Start, hints.End, q.cfg.Resolution)
	req.From -= int64(earlier / time.Second)
	req.Ends = req.Pods && (hints.Range == 0 || hints.Func == "" || summary.IsRare(s.family.Metric)) // see [summary.Reader.Ends]
	return q.read(ctx, s, req, hints, set)
}

// read runs a request for a selection, and adds its series to the set. They have no points after
// hints.End. If that would omit any of the newest values, read returns errTooNew.
func (q *querier) read(ctx context.Context, s selection, req query.Request, hints *storage.SelectHints, set *seriesSet) error {
	end := hints.End
	// Functions ignore stale markers, and a counter that is resampled must have none.
	marksEnds := (hints.Range == 0 || hints.Func == "") && !s.family.isPerCore()
	a, err := q.selectFleet(ctx, req)
	if isHidden(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer a.Close()
	if req.Latest && a.Slot*1000 > end { // Pods may have ended since.
		return errTooNew
	}
	columns := summary.Columns(s.family.Metric)
	var b labels.ScratchBuilder
	var points []aggregate.Point
	var cores map[string]int
	if d := s.family.derived; d != nil && d.perCore {
		cores = q.cores(ctx)
	}
	for found := range query.NewReader(req, a, columns).Series() {
		if s.Of&found.Kind == 0 {
			continue
		}
		if q.measured {
			points = summary.Measurements(points[:0], found, s.family.Metric)
		} else {
			points = summary.Points(points[:0], found, s.family.Metric, q.cfg.Resolution)
		}
		if ended := a.Ended[found.Node]; ended != 0 && marksEnds {
			points = aggregate.EndAt(points, ended*1000)
		}
		for len(points) > 0 && points[len(points)-1].T > end {
			if req.Latest {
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
		if err := set.take(int64(len(points)) * pointBytes); err != nil {
			return err
		}
		l := s.family.Labels(&b, found)
		if d := s.family.derived; d != nil {
			err = d.derive(l, s.matchers, found, points, cores, q.resampleEvery(), hints, set)
		} else {
			err = set.add(sampled(l, slices.Clone(points)))
		}
		if err != nil {
			return err
		}
	}
	return cmp.Or(ctx.Err(), q.reportMissing(&a.Coverage, set))
}

// isHidden reports whether err is about a namespace that is not served, or that the caller may not
// see. Such a namespace has no series.
func isHidden(err error) bool {
	known, ok := errors.AsType[*query.Error](err)
	return ok && (known.Code == query.NotFound || known.Code == query.Forbidden)
}

// A TooManySamplesError reports that a query needs more than [Config.MaxSamples] samples.
type TooManySamplesError struct{ limit int }

func (e *TooManySamplesError) Error() string {
	return fmt.Sprintf("the query needs more than %d samples of individual pods: select a namespace or a shorter time, or aggregate them (sum by, avg by, …) so that the nodes compute the result", e.limit)
}

// newest calls take for each current node or pod of a selection. It reads the newest scrape, which
// has a measurement time for every entity. A pod that has moved has one series.
func (q *querier) newest(ctx context.Context, s *summary.Selection, set *seriesSet, take func(*query.Series) error) error {
	req, columns := query.Request{Query: s.Query, Timeout: q.session.opts.Timeout}, []model.Metric{model.Measured}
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
		if err := take(found); err != nil {
			return err
		}
	}
	return cmp.Or(ctx.Err(), q.reportMissing(&a.Coverage, set))
}
