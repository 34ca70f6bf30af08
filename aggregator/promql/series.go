package promql

import (
	"slices"
	"sort"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A series implements [storage.Series].
type series struct {
	labels labels.Labels
	// at returns point i, for 0 <= i < len.
	at  func(i int) aggregate.Point
	len int
	// runs is set for a piecewise constant series, and has all of its values.
	runs []run
}

// sampled returns a series with the given points.
func sampled(l labels.Labels, points []aggregate.Point) *series {
	return &series{labels: l, len: len(points), at: func(i int) aggregate.Point { return points[i] }}
}

// stepped returns a series with a point at each step. A step without a value must have a stale marker, so
// that the lookback does not find the previous value.
func stepped(l labels.Labels, values []float64, at steps) *series {
	return &series{labels: l, len: len(values), at: func(i int) aggregate.Point { return aggregate.Point{T: at.at(i), V: values[i]} }}
}

// values yields each value of the series at least once.
func (s *series) values(yield func(float64) bool) {
	for _, r := range s.runs {
		if !yield(r.value) {
			return
		}
	}
	for i := 0; s.runs == nil && i < s.len && yield(s.at(i).V); i++ {
	}
}

// points returns a copy of all points.
func (s *series) points() []aggregate.Point {
	all := make([]aggregate.Point, s.len)
	for i := range all {
		all[i] = s.at(i)
	}
	return all
}

func (s *series) Labels() labels.Labels { return s.labels }

func (s *series) Iterator(chunkenc.Iterator) chunkenc.Iterator { return &iterator{series: s, i: -1} }

// An iterator implements [chunkenc.Iterator].
type iterator struct {
	series *series
	i      int
}

func (it *iterator) Next() chunkenc.ValueType {
	it.i++
	return it.here()
}

func (it *iterator) here() chunkenc.ValueType {
	if it.i >= it.series.len {
		it.i = it.series.len
		return chunkenc.ValNone
	}
	return chunkenc.ValFloat
}

func (it *iterator) Seek(t int64) chunkenc.ValueType { //nolint:govet // this is not io.Seeker
	it.i = max(it.i, 0)
	// The engine seeks to each step in turn, so the point is usually near. Doubling the distance
	// bounds the search by how far it is, not by the length of the series.
	n := 1
	for it.i+n < it.series.len && it.series.at(it.i+n).T < t {
		n *= 2
	}
	it.i += sort.Search(min(n, it.series.len-it.i), func(n int) bool { return it.series.at(it.i+n).T >= t })
	return it.here()
}

func (it *iterator) At() (int64, float64) {
	p := it.series.at(it.i)
	return p.T, p.V
}

func (it *iterator) AtT() int64 { return it.series.at(it.i).T }

func (*iterator) AtST() int64 { return 0 }

func (*iterator) Err() error { return nil }

// There are no histograms.

func (*iterator) AtHistogram(*histogram.Histogram) (int64, *histogram.Histogram) { return 0, nil }

func (*iterator) AtFloatHistogram(*histogram.FloatHistogram) (int64, *histogram.FloatHistogram) {
	return 0, nil
}

// seriesOverhead is the memory of a series without its labels and points, in bytes: the
// struct, its closure, and its entries in growing slices.
const seriesOverhead = 192

// A seriesSet implements [storage.SeriesSet]. It counts its memory against a query's account.
type seriesSet struct {
	memory   *budget.Account
	bytes    int64 // taken from memory
	series   []*series
	warnings annotations.Annotations
	i        int
}

// take takes memory for the points or values of series.
func (s *seriesSet) take(bytes int64) error {
	s.bytes += bytes
	return s.memory.Take(bytes)
}

// add adds a series whose points have been counted.
func (s *seriesSet) add(one *series) error {
	s.series = append(s.series, one)
	return s.take(seriesOverhead + int64(one.labels.ByteSize()))
}

// release drops the series, and returns their memory to the query.
func (s *seriesSet) release() {
	s.memory.Release(s.bytes)
	s.series, s.bytes = nil, 0
}

// restore drops the series that were added since before was copied from s.
func (s *seriesSet) restore(before seriesSet) {
	s.memory.Release(s.bytes - before.bytes)
	clear(s.series[len(before.series):])
	*s = before
}

func (s *seriesSet) sort() {
	slices.SortFunc(s.series, func(a, b *series) int { return labels.Compare(a.labels, b.labels) })
}

func (s *seriesSet) Next() bool {
	s.i++
	return s.i <= len(s.series)
}

func (s *seriesSet) At() storage.Series { return s.series[s.i-1] }

// Err returns nil, because an error ends the query before the engine reads a set.
func (*seriesSet) Err() error { return nil }

func (s *seriesSet) Warnings() annotations.Annotations { return s.warnings }
