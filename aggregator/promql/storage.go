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
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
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
	if err := q.session.checkUnloaded(ms); err != nil {
		return storage.ErrSeriesSet(err)
	}
	set := q.newSet()
	if err := q.fetchAll(ctx, ms, rangeHints(p.Start, p.End), set); err != nil {
		return storage.ErrSeriesSet(err)
	}
	if sorted {
		set.Sort()
	}
	return set
}

// rangeHints selects all samples between two times in Unix milliseconds, not only the latest.
func rangeHints(start, end int64) *storage.SelectHints {
	return &storage.SelectHints{Start: start, End: end, Range: max(1, end-start)}
}

// LabelNames implements [storage.LabelQuerier].
func (q *querier) LabelNames(ctx context.Context, hints *storage.LabelHints, ms ...*labels.Matcher) ([]string, annotations.Annotations, error) {
	names, warnings, err := q.session.LabelNames(ctx, []selector.Selector{q.resolver.Resolve(ctx, ms)}, q.period)
	return truncate(names, hints), warnings, err
}

// LabelValues implements [storage.LabelQuerier].
func (q *querier) LabelValues(ctx context.Context, name string, hints *storage.LabelHints, ms ...*labels.Matcher) ([]string, annotations.Annotations, error) {
	values, warnings, err := q.session.LabelValues(ctx, name, []selector.Selector{q.resolver.Resolve(ctx, ms)}, q.period)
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
// of metric name. It omits ended series, and holds only one metric in memory at a time, besides the scraped ones. It waits for
// the memory of each metric separately, because the caller may already have sent the previous ones.
func (s *Session) Latest(ctx context.Context, all []selector.Selector, each func(name string, l labels.Labels, p aggregate.Point)) error {
	q := s.querier()
	q.covered = s.covered // There is no result that needs its own coverage.
	now := time.Now()
	q.measured = true
	hints := &storage.SelectHints{Start: now.Add(-s.opts.Lookback).UnixMilli() + 1, End: now.UnixMilli()}
	fetches := map[string][]fetchFunc{} // by metric name
	for _, m := range all {
		m = q.resolver.Available(m)
		q := q.reading(m)
		for _, s := range m.Samples {
			fetches[s.Family.Name] = append(fetches[s.Family.Name], func(ctx context.Context, set *seriesset.Set) error { return q.fetch(ctx, s, hints, set) })
		}
		objects := func(name string, one selector.Selector) {
			fetches[name] = append(fetches[name], func(ctx context.Context, set *seriesset.Set) error { return q.fetchObjects(ctx, one, hints, set) })
		}
		for i, f := range m.Hardware {
			objects(f.Name, selector.Selector{Matchers: m.Matchers, Hardware: m.Hardware[i : i+1]})
		}
		for i, f := range m.States {
			objects(f.Name, selector.Selector{Matchers: m.Matchers, States: m.States[i : i+1]})
		}
		for i, name := range m.Supplied {
			objects(name, selector.Selector{Matchers: m.Matchers, Supplied: m.Supplied[i : i+1]})
		}
		for _, rules := range recording.ByName(m.Recorded) {
			name := rules[0].Name
			fetches[name] = append(fetches[name], func(ctx context.Context, set *seriesset.Set) error {
				return q.fetchRecorded(ctx, rules, m, hints, set)
			})
		}
		for _, name := range m.Collected {
			fetches[name] = append(fetches[name], func(ctx context.Context, set *seriesset.Set) error {
				return q.fetchCollected(ctx, m.OfMetric(name), hints, set)
			})
		}
		if err := q.addScrapedFetches(ctx, m, hints, fetches); err != nil {
			return err
		}
		for _, r := range m.Rules {
			fetches[r.Name] = append(fetches[r.Name], func(ctx context.Context, set *seriesset.Set) error {
				return q.fetchRule(ctx, r, m.Matchers, hints, set)
			})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(fetches)) {
		set, err := q.fetchPatiently(ctx, fetches[name])
		if err != nil {
			return err
		}
		seen := map[uint64]bool{}
		for _, s := range set.Series {
			if hash := s.Labels().Hash(); !seen[hash] && !s.At(s.Len-1).IsStale() {
				seen[hash] = true
				each(name, s.Labels(), s.At(s.Len-1))
			}
		}
		set.Release()
	}
	return nil
}

// A fetchFunc adds series to a set.
type fetchFunc func(context.Context, *seriesset.Set) error

// fetchPatiently returns the series of all fetches. If other queries hold the memory, it waits and
// repeats the fetches.
func (q *querier) fetchPatiently(ctx context.Context, fetches []fetchFunc) (set *seriesset.Set, err error) {
	points := q.points.Load()
	err = q.memory.Do(ctx, q.session.opts.Timeout/2, func(ctx context.Context) error {
		q.points.Store(points)
		set = q.newSet()
		// The coverage of earlier metrics has outlived their sets, and the checkpoint may copy it.
		if err := set.Reserve(2 * q.covered.bytes()); err != nil {
			return err
		}
		undo := q.covered.checkpoint()
		for _, fetch := range fetches {
			if err := fetch(ctx, set); err != nil {
				// The account does not count the set or the coverage during the wait.
				*set = seriesset.Set{}
				undo()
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
		if err := s.checkUnloaded(matchers); err != nil {
			return nil, 0, err
		}
		set := q.newSet()
		if err := q.fetchAll(ctx, matchers, rangeHints(req.StartTimestampMs, req.EndTimestampMs), set); err != nil {
			return nil, 0, err
		}
		set.Sort()
		list := make([]storage.Series, len(set.Series))
		for i, one := range set.Series {
			samples += one.Len
			if samples > q.cfg.MaxSamples { // A kube_* series has a sample in every slot.
				return nil, 0, &TooManySamplesError{q.cfg.MaxSamples}
			}
			list[i] = one
			longest = max(longest, one.Len)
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
		if err := q.memory.Reserve(size.Memory - before); err != nil {
			return nil, err
		}
		matcher, err := labels.NewMatcher(kind, m.Name, m.Value)
		if err != nil {
			return nil, Invalidf("a matcher of label %q: %w", m.Name, err)
		}
		all = append(all, matcher)
	}
	if err := size.AddMatching(q.resolver.Recordings.MatchingWork(all)); err != nil {
		return nil, Invalidf("invalid request: %w", err)
	}
	return all, nil
}
