package promql

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// Querier implements [storage.Queryable].
//
// Select returns the series of all metrics.
func (s *Session) Querier(mint, maxt int64) (storage.Querier, error) {
	q := s.querier()
	q.period = Period{mint, maxt}
	return q, nil
}

// Select implements [storage.Querier]. It uses only the time range of the hints. The series may
// start before that range.
func (q *querier) Select(ctx context.Context, sorted bool, hints *storage.SelectHints, ms ...*labels.Matcher) storage.SeriesSet {
	p := q.period
	if hints != nil {
		p = Period{hints.Start, hints.End}
	}
	set := q.newSet()
	if err := q.fetchAll(ctx, ms, rangeHints(p.Start, p.End), set); err != nil {
		return storage.ErrSeriesSet(err)
	}
	if sorted {
		set.sort()
	}
	return set
}

// rangeHints selects all samples between two times in Unix milliseconds, not only the latest.
func rangeHints(start, end int64) *storage.SelectHints {
	return &storage.SelectHints{Start: start, End: end, Range: max(1, end-start)}
}

// LabelNames implements [storage.LabelQuerier].
func (q *querier) LabelNames(ctx context.Context, hints *storage.LabelHints, ms ...*labels.Matcher) ([]string, annotations.Annotations, error) {
	names, warnings, err := q.session.LabelNames(ctx, []Selector{q.newSelector(ctx, ms)}, q.period)
	return truncate(names, hints), warnings, err
}

// LabelValues implements [storage.LabelQuerier].
func (q *querier) LabelValues(ctx context.Context, name string, hints *storage.LabelHints, ms ...*labels.Matcher) ([]string, annotations.Annotations, error) {
	values, warnings, err := q.session.LabelValues(ctx, name, []Selector{q.newSelector(ctx, ms)}, q.period)
	return truncate(values, hints), warnings, err
}

func truncate(list []string, hints *storage.LabelHints) []string {
	if hints == nil || hints.Limit <= 0 {
		return list
	}
	return list[:min(len(list), hints.Limit)]
}

// Close implements [storage.LabelQuerier]. The memory is released with the session's account.
func (*querier) Close() error { return nil }

// Latest calls each with the latest measurement of every series that matches any selector, in order
// of metric name. It omits ended series, and holds only one metric in memory at a time. It waits for
// the memory of each metric separately, because the caller may already have sent the previous ones.
func (s *Session) Latest(ctx context.Context, all []Selector, each func(name string, l labels.Labels, p aggregate.Point)) error {
	q, now := s.querier(), time.Now()
	q.measured = true
	hints := &storage.SelectHints{Start: now.Add(-s.opts.Lookback).UnixMilli() + 1, End: now.UnixMilli()}
	fetches := map[string][]fetchFunc{} // by metric name
	for _, m := range all {
		m = q.available(m)
		q := q.reading(m)
		for _, s := range m.samples {
			fetches[s.family.Name] = append(fetches[s.family.Name], func(ctx context.Context, set *seriesSet) error { return q.fetch(ctx, s, hints, set) })
		}
		objects := func(name string, one Selector) {
			fetches[name] = append(fetches[name], func(ctx context.Context, set *seriesSet) error { return q.fetchObjects(ctx, one, hints, set) })
		}
		for i, f := range m.hardware {
			objects(f.Name, Selector{matchers: m.matchers, hardware: m.hardware[i : i+1]})
		}
		for i, f := range m.states {
			objects(f.Name, Selector{matchers: m.matchers, states: m.states[i : i+1]})
		}
		for i, name := range m.supplied {
			objects(name, Selector{matchers: m.matchers, supplied: m.supplied[i : i+1]})
		}
		for _, rules := range byName(m.recorded) {
			name := rules[0].Name
			fetches[name] = append(fetches[name], func(ctx context.Context, set *seriesSet) error {
				return q.fetchRecorded(ctx, rules, m.matchers, hints, set)
			})
		}
		for _, name := range m.collected {
			fetches[name] = append(fetches[name], func(ctx context.Context, set *seriesSet) error {
				return q.fetchCollected(ctx, m.ofMetric(name), hints, set)
			})
		}
		for _, r := range m.rules {
			fetches[r.name] = append(fetches[r.name], func(ctx context.Context, set *seriesSet) error { return q.fetchRule(ctx, r, m.matchers, hints, set) })
		}
	}
	for _, name := range slices.Sorted(maps.Keys(fetches)) {
		set, err := q.fetchPatiently(ctx, fetches[name])
		if err != nil {
			return err
		}
		seen := map[uint64]bool{}
		for _, s := range set.series {
			if hash := s.labels.Hash(); !seen[hash] && !s.at(s.len-1).IsStale() {
				seen[hash] = true
				each(name, s.labels, s.at(s.len-1))
			}
		}
		set.release()
	}
	return nil
}

// A fetchFunc adds series to a set.
type fetchFunc func(context.Context, *seriesSet) error

// fetchPatiently returns the series of all fetches. If other queries hold the memory, it waits and
// repeats the fetches.
func (q *querier) fetchPatiently(ctx context.Context, fetches []fetchFunc) (set *seriesSet, err error) {
	points := q.points.Load()
	err = q.memory.Do(ctx, q.session.opts.Timeout/2, func(ctx context.Context) error {
		q.points.Store(points)
		set = q.newSet()
		for _, fetch := range fetches {
			if err := fetch(ctx, set); err != nil {
				*set = seriesSet{} // The account does not count it during the wait.
				return err
			}
		}
		return nil
	})
	return set, err
}

// Read returns the series of each query of a remote read, sorted by labels, and the number of
// samples in the longest series. The series hold measurements and stale markers, and may start
// before the query's range. The limits on text and samples apply to the sum of the queries.
func (s *Session) Read(ctx context.Context, queries []*prompb.Query) (found [][]storage.Series, longest int, err error) {
	q := s.querier()
	q.measured = true
	var size expression.Size
	samples := 0
	for _, req := range queries {
		matchers, err := q.matchersOf(req.Matchers, &size)
		if err != nil {
			return nil, 0, err
		}
		set := q.newSet()
		if err := q.fetchAll(ctx, matchers, rangeHints(req.StartTimestampMs, req.EndTimestampMs), set); err != nil {
			return nil, 0, err
		}
		set.sort()
		list := make([]storage.Series, len(set.series))
		for i, one := range set.series {
			if samples += one.len; samples > q.cfg.MaxSamples { // A kube_* series has a sample in every slot.
				return nil, 0, &TooManySamplesError{q.cfg.MaxSamples}
			}
			list[i], longest = one, max(longest, one.len)
		}
		found = append(found, list)
	}
	return found, longest, nil
}

// matchersOf adds the matchers of one query to size, and compiles them.
func (q *querier) matchersOf(req []*prompb.LabelMatcher, size *expression.Size) ([]*labels.Matcher, error) {
	if err := size.AddSelector(); err != nil {
		return nil, Invalidf("invalid request: %w", err)
	}
	types := map[prompb.LabelMatcher_Type]labels.MatchType{
		prompb.LabelMatcher_EQ: labels.MatchEqual, prompb.LabelMatcher_NEQ: labels.MatchNotEqual,
		prompb.LabelMatcher_RE: labels.MatchRegexp, prompb.LabelMatcher_NRE: labels.MatchNotRegexp,
	}
	var all []*labels.Matcher
	for _, m := range req {
		kind, ok := types[m.Type]
		if !ok {
			return nil, Invalidf("a matcher of label %q is of an unknown type, %v", m.Name, m.Type)
		}
		before := size.Memory
		if err := size.AddMatcher(kind, m.Name, m.Value); err != nil {
			return nil, Invalidf("invalid request: %w", err)
		}
		if err := q.memory.Take(size.Memory - before); err != nil {
			return nil, err
		}
		matcher, err := labels.NewMatcher(kind, m.Name, m.Value)
		if err != nil {
			return nil, Invalidf("a matcher of label %q: %w", m.Name, err)
		}
		all = append(all, matcher)
	}
	if err := size.AddMatching(q.recordings.matchingWork(all)); err != nil {
		return nil, Invalidf("invalid request: %w", err)
	}
	return all, nil
}
