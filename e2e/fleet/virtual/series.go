package virtual

import (
	"context"
	"iter"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A formula is a series whose value is base + perSecond × the seconds since its first point.
type formula struct {
	labels labels.Labels
	source labelled.Source
	// firstMs is the time of the first point, and endMs that of the stale marker, in Unix milliseconds.
	firstMs, endMs  int64
	stepMs          int64
	base, perSecond float64
}

// next returns the first time of the series' schedule from startMs on.
func (f *formula) next(startMs int64) int64 {
	steps := (max(0, startMs-f.firstMs) + f.stepMs - 1) / f.stepMs
	return f.firstMs + steps*f.stepMs
}

// appendPoints appends the points from startMs through endMs.
func (f *formula) appendPoints(points []aggregate.Point, startMs, endMs int64) []aggregate.Point {
	for t := f.next(startMs); t <= endMs && t < f.endMs; t += f.stepMs {
		points = append(points, aggregate.Point{T: t, V: f.base + f.perSecond*float64((t-f.firstMs)/1000)})
	}
	if startMs <= f.endMs && f.endMs <= endMs {
		points = append(points, aggregate.Stale(f.endMs))
	}
	return points
}

// A seriesIndex has the series of a node until the end of a block. It does not change.
type seriesIndex struct {
	block    int64
	metrics  []string // sorted
	byMetric map[string][]formula
}

func newSeriesIndex(r *ring, block int64) *seriesIndex {
	all := sourceFormulas(r, block)
	for _, t := range targetsOf(r, block) {
		all = append(all, t.formulas()...)
	}
	slices.SortFunc(all, func(a, b formula) int { return labels.Compare(a.labels, b.labels) })
	index := &seriesIndex{block: block, byMetric: map[string][]formula{}}
	for _, f := range all {
		metric := f.labels.Get(model.NameLabel)
		index.byMetric[metric] = append(index.byMetric[metric], f)
	}
	index.metrics = slices.Sorted(maps.Keys(index.byMetric))
	return index
}

// matching yields the series that satisfy all matchers.
func (x *seriesIndex) matching(matchers model.Matchers) iter.Seq[formula] {
	return func(yield func(formula) bool) {
		for _, metric := range x.metrics {
			if !matchers.Match(model.NameLabel, metric) {
				continue
			}
			for _, f := range x.byMetric[metric] {
				if matchers.MatchSeries(f.labels) && !yield(f) {
					return
				}
			}
		}
	}
}

// A seriesReader computes the labelled series of a node. It implements [labelled.Reader] and [labelled.Lister].
type seriesReader struct {
	ring   *ring
	cached atomic.Pointer[seriesIndex]
}

func (s *seriesReader) index() *seriesIndex {
	block := model.BlockOf(s.ring.now().Unix())
	index := s.cached.Load()
	if index == nil || index.block != block {
		index = newSeriesIndex(s.ring, block)
		s.cached.Store(index)
	}
	return index
}

// limit returns the part of a time range that the node's history covers.
func (s *seriesReader) limit(startMs, endMs int64) (int64, int64) {
	return max(startMs, 1000*s.ring.oldest(s.ring.newest())), min(endMs, s.ring.now().UnixMilli())
}

// Collections implements [labelled.Reader].
func (s *seriesReader) Collections(_ context.Context, p period.Period) (all []labelled.Collection, _ error) {
	now := s.ring.now()
	oldest := s.ring.oldest(s.ring.newest())
	for _, source := range allSources() {
		interval := intervalOf(source, s.ring.cast.cfg.Resolution)
		last := model.SlotOf(now, interval)
		end := last + int64(interval/time.Second)
		read := period.Set{{From: oldest, To: end}}.Within(p)
		if len(read) == 0 {
			continue
		}
		c := labelled.Collection{Source: source, Interval: interval, Enabled: read, Stored: read}
		if source == labelled.Scrape && s.ring.removed.Load() != 0 {
			c.Final = period.Set{{From: last, To: end}}.Within(p)
		}
		all = append(all, c)
	}
	return all, nil
}

// Select implements [labelled.Reader].
func (s *seriesReader) Select(_ context.Context, start, end int64, matchers []*labels.Matcher) iter.Seq2[labelled.Series, error] {
	return func(yield func(labelled.Series, error) bool) {
		startMs, endMs := s.limit(start, end)
		removed := s.ring.removed.Load()
		var points []aggregate.Point
		for f := range s.index().matching(matchers) {
			if removed != 0 && f.source == labelled.Scrape { // The node was drained.
				f.endMs = min(f.endMs, 1000*removed)
			}
			points = f.appendPoints(points[:0], startMs, endMs)
			series := labelled.Series{Labels: f.labels, Source: f.source, Interval: intervalOf(f.source, s.ring.cast.cfg.Resolution), Points: points}
			if len(points) > 0 && !yield(series, nil) {
				return
			}
		}
	}
}

// List implements [labelled.Lister].
func (s *seriesReader) List(_ context.Context, l *labelled.Listing) error {
	startMs, endMs := s.limit(l.Start, l.End)
	var list []labels.Label
	for f := range s.index().matching(l.Matchers) {
		hasValue := f.next(startMs) <= min(endMs, f.endMs-1)
		list = labelled.AppendLabels(list[:0], f.labels)
		if !hasValue || l.Skip(f.source, list) {
			continue
		}
		if err := l.Found(f.labels); err != nil {
			return err
		}
	}
	return nil
}
