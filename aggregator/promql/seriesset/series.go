package seriesset

import (
	"sort"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A Series implements [storage.Series].
type Series struct {
	labels labels.Labels
	// At returns point i, for 0 <= i < Len.
	At  func(i int) aggregate.Point
	Len int
	// runs is set for a piecewise constant series, and has all of its values.
	runs []run
}

// Sampled returns a series with the given points.
func Sampled(l labels.Labels, points []aggregate.Point) *Series {
	return &Series{labels: l, Len: len(points), At: func(i int) aggregate.Point { return points[i] }}
}

// Stepped returns a series with a point at each step. A step without a value must have a stale marker, so
// that the lookback does not find the previous value.
func Stepped(l labels.Labels, values []float64, at Steps) *Series {
	return &Series{labels: l, Len: len(values), At: func(i int) aggregate.Point { return aggregate.Point{T: at.At(i), V: values[i]} }}
}

// Values yields each value of the series at least once.
func (s *Series) Values(yield func(float64) bool) {
	for _, r := range s.runs {
		if !yield(r.value) {
			return
		}
	}
	if s.runs != nil {
		return
	}
	for i := range s.Len {
		if !yield(s.At(i).V) {
			return
		}
	}
}

// Points returns a copy of all points.
func (s *Series) Points() []aggregate.Point {
	all := make([]aggregate.Point, s.Len)
	for i := range all {
		all[i] = s.At(i)
	}
	return all
}

// Labels implements [storage.Series].
func (s *Series) Labels() labels.Labels { return s.labels }

// Iterator implements [storage.Series].
func (s *Series) Iterator(chunkenc.Iterator) chunkenc.Iterator { return &iterator{series: s, i: -1} }

// An iterator implements [chunkenc.Iterator].
type iterator struct {
	series *Series
	i      int
}

func (it *iterator) Next() chunkenc.ValueType {
	it.i++
	return it.here()
}

func (it *iterator) here() chunkenc.ValueType {
	if it.i >= it.series.Len {
		it.i = it.series.Len
		return chunkenc.ValNone
	}
	return chunkenc.ValFloat
}

func (it *iterator) Seek(t int64) chunkenc.ValueType { //nolint:govet // this is not io.Seeker
	it.i = max(it.i, 0)
	// The engine seeks to each step in turn, so the point is usually near. Doubling the distance
	// bounds the search by how far it is, not by the length of the series.
	n := 1
	for it.i+n < it.series.Len && it.series.At(it.i+n).T < t {
		n *= 2
	}
	it.i += sort.Search(min(n, it.series.Len-it.i), func(n int) bool { return it.series.At(it.i+n).T >= t })
	return it.here()
}

func (it *iterator) At() (int64, float64) {
	p := it.series.At(it.i)
	return p.T, p.V
}

func (it *iterator) AtT() int64 { return it.series.At(it.i).T }

func (*iterator) AtST() int64 { return 0 }

func (*iterator) Err() error { return nil }

// There are no histograms.

func (*iterator) AtHistogram(*histogram.Histogram) (int64, *histogram.Histogram) { return 0, nil }

func (*iterator) AtFloatHistogram(*histogram.FloatHistogram) (int64, *histogram.FloatHistogram) {
	return 0, nil
}
