// Package seriesset holds the series that Prometheus' engine reads, and counts their memory against the
// account of a query.
package seriesset

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
)

// Sizes in bytes, for the accounts of queries.
const (
	// PointBytes is the size of a time and a value, and ValueBytes that of a value.
	PointBytes, ValueBytes = 16, 8
	// EntryBytes is the size of a map's entry for a series, without its labels and values.
	EntryBytes = 224
)

// seriesOverhead is the memory of a series without its labels and points, in bytes: the
// struct, its closure, and its entries in growing slices.
const seriesOverhead = 192

// A Set implements [storage.SeriesSet]. It counts its memory against a query's account.
type Set struct {
	Memory      *budget.Account
	bytes       int64 // reserved in Memory
	Series      []*Series
	Annotations annotations.Annotations
	i           int
}

// Reserve counts memory for the points or values of series.
func (s *Set) Reserve(bytes int64) error {
	s.bytes += bytes
	return s.Memory.Reserve(bytes)
}

// Add adds a series whose points have been counted.
func (s *Set) Add(one *Series) error {
	s.Series = append(s.Series, one)
	return s.Reserve(seriesOverhead + int64(one.labels.ByteSize()))
}

// Absorb moves the series, the annotations and the memory of another set to s. Both must have the same account.
func (s *Set) Absorb(other *Set) {
	s.Series = append(s.Series, other.Series...)
	s.Annotations.Merge(other.Annotations)
	s.bytes += other.bytes
	*other = Set{Memory: other.Memory}
}

// Release drops the series, and returns their memory to the query.
func (s *Set) Release() {
	s.Memory.Release(s.bytes)
	s.Series, s.bytes = nil, 0
}

// Restore drops the series that were added since before was copied from s.
func (s *Set) Restore(before Set) {
	s.Memory.Release(s.bytes - before.bytes)
	clear(s.Series[len(before.Series):])
	*s = before
}

// Sort sorts the series by their labels.
func (s *Set) Sort() {
	slices.SortFunc(s.Series, func(a, b *Series) int { return labels.Compare(a.labels, b.labels) })
}

// Next implements [storage.SeriesSet].
func (s *Set) Next() bool {
	s.i++
	return s.i <= len(s.Series)
}

// At implements [storage.SeriesSet].
func (s *Set) At() storage.Series { return s.Series[s.i-1] }

// Err returns nil, because an error ends the query before the engine reads a set.
func (*Set) Err() error { return nil }

// Warnings implements [storage.SeriesSet].
func (s *Set) Warnings() annotations.Annotations { return s.Annotations }
