package promql

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// Recordings returns the current rules of [Config.Recordings].
func (e *Evaluator) Recordings() *recording.Set {
	if e.cfg.Recordings == nil {
		return nil
	}
	return e.cfg.Recordings().Installed()
}

// visibleRecordings returns those of some rules that the caller may see. It checks the caller's rights
// only once a selector matches a rule of a namespace.
func (e *Evaluator) visibleRecordings(ctx context.Context, rules *recording.Set) (_ *recording.Set, failure func() error) {
	var mu sync.Mutex
	var failed error
	rights := sync.OnceValues(func() (func(string) bool, error) { return e.fleet.Policy().Scope(ctx).Alerts(ctx) })
	visible := func(namespace string) bool {
		allowed, err := rights()
		mu.Lock()
		defer mu.Unlock()
		failed = err
		return err == nil && allowed(namespace)
	}
	return rules.Only(visible), func() error {
		mu.Lock()
		defer mu.Unlock()
		return failed
	}
}

// recordedByName returns the users' rules of a selector for each name. It fails if they need the timeout of a long query.
func (q *querier) recordedByName(m selector.Selector) ([][]*recording.Entry, error) {
	all := recording.ByName(m.Recorded)
	if len(all) >= manyRules {
		return all, q.session.requestTime()
	}
	return all, nil
}

// fetchRecorded evaluates users' rules of one name, and adds their matching series to the set.
func (q *querier) fetchRecorded(ctx context.Context, rules []*recording.Entry, m selector.Selector, hints *storage.SelectHints, set *seriesset.Set) error {
	history := q.history()
	hasOtherNames := len(m.Recorded) > len(rules)
	read := recordedRead{querier: q, matchers: m.Matchers, set: set, besideOthers: len(set.Series) > 0 || hasOtherNames}
	read.timing = func(r *recording.Entry) timing {
		if hints.Range == 0 {
			return q.lastSamples(r.Schedule, q.stepsOf(hints), history)
		}
		at := r.Between(hints.Start, hints.End, history)
		all := allSamples(at)
		isOnlySource := len(rules) == 1 && !read.besideOthers // Otherwise series are merged by the times of their samples.
		if isOnlySource && needsOnlyTotals(hints) {
			all.spans = spansOf(at, hints)
			all.window = hints.Range
		}
		return all
	}
	all, err := read.run(ctx, rules)
	if err != nil {
		return err
	}
	for i, stored := range set.Series { // The engine fails if a selector has a series twice.
		l := stored.Labels()
		if all[l] == nil {
			continue
		}
		points := make([]aggregate.Point, stored.Len)
		for j := range points {
			points[j] = stored.At(j)
		}
		set.Series[i] = seriesset.Sampled(l, mergePoints(points, all[l]))
		delete(all, l)
	}
	for _, l := range slices.SortedFunc(maps.Keys(all), labels.Compare) {
		if err := set.Add(seriesset.Sampled(l, all[l])); err != nil {
			return err
		}
	}
	return nil
}

// history returns the time in which recording rules have samples.
func (e *Evaluator) history() recording.History {
	h := recording.History{Now: time.Now().UnixMilli()}
	if e.cfg.HistoryStart != nil {
		h.Start = e.cfg.HistoryStart().UnixMilli()
	}
	return h
}

// A timing has the times at which a rule is evaluated for a selector, in order.
type timing struct {
	evaluated []seriesset.Steps
	// points converts the values of a series, which are not empty, to the points that the selector reads.
	points func([]promql.FPoint) []aggregate.Point
	// spans, if not nil, are the evaluations of which the selector needs only the subtotals. window is then its range, in milliseconds.
	spans  *recording.Spans
	window int64
}

// last returns the time of the last evaluation, or zero.
func (t timing) last() time.Time {
	if len(t.evaluated) == 0 {
		return time.Time{}
	}
	return time.UnixMilli(t.evaluated[len(t.evaluated)-1].End)
}

// allSamples returns the timing of a range selector.
func allSamples(at seriesset.Steps) timing {
	points := func(values []promql.FPoint) []aggregate.Point { return seriesset.RecordedPoints(values, at) }
	return timing{evaluated: []seriesset.Steps{at}, points: points}
}

// lastSamples returns the timing of a plain selector.
func (q *querier) lastSamples(s recording.Schedule, steps seriesset.Steps, history recording.History) timing {
	lookback := q.session.opts.Lookback.Milliseconds()
	l := recording.Lookup{Steps: steps, Evaluated: s.Before(steps, history), Lifetime: lookback, Lookback: lookback}
	if q.session.defaultsLookback {
		l.Lifetime = labelled.ScrapedLifetime.Milliseconds()
	}
	if q.measured {
		l.Lookback = l.Lifetime
	}
	return timing{evaluated: l.Evaluated, points: l.Points}
}
