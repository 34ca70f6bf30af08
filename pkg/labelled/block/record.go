package block

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	// maxWhy limits the reason for a failed reading, in bytes.
	maxWhy = 512
	// maxSources limits the records of a block.
	maxSources = 32
	// maxPoints limits a chunk. A block has at most one reading per second.
	maxPoints = 2048
)

// A Record describes the readings of one source in a block.
type Record struct {
	labelled.Collection
	// First is the time of the first successful reading, in Unix milliseconds.
	First int64 `json:"first,omitempty"`
	// Since is the time from which the source has been enabled without interruption, in Unix seconds. It
	// may precede the block, and so distinguishes a lost block from a source that was off.
	Since int64 `json:"since"`
}

// EndOf returns the time at which a series of the metric has ended if the block lacks it, in Unix
// milliseconds. ok is false if the block has no complete reading of the metric, which is always so for
// [labelled.Scrape].
func (r *Record) EndOf(metric string) (t int64, ok bool) {
	if r.Source == labelled.Scrape {
		return 0, false
	}
	complete := r.Stored
	if dropped := r.Dropped[metric]; len(dropped) > 0 {
		complete = complete.Subtract(dropped)
	}
	if len(complete) == 0 {
		return 0, false
	}
	// A source is read at the same offset in each interval.
	return r.First + (complete[0].From-r.Stored[0].From)*1000, true
}

// Periods counts the periods and the dropped metrics of the record, as a measure of its size.
func (r *Record) Periods() int {
	n := len(r.Enabled) + len(r.Stored) + len(r.Final) + len(r.Dropped)
	for _, set := range r.Dropped {
		n += len(set)
	}
	return n
}

// normalize repairs the sets of a decoded record, and reports whether the rest is valid.
func (r *Record) normalize() bool {
	r.Enabled = period.Of(r.Enabled...).Within(period.Period{To: math.MaxUint32})
	r.Stored = period.Of(r.Stored...).Intersect(r.Enabled)
	r.Final = period.Of(r.Final...).Intersect(r.Enabled)
	for metric, set := range r.Dropped {
		r.Dropped[metric] = period.Of(set...)
	}
	r.Why = shorten(r.Why)
	return r.Source != "" && r.Interval >= time.Second && r.Interval <= time.Hour && len(r.Enabled) > 0
}

func shorten(why string) string { return strings.ToValidUTF8(why[:min(len(why), maxWhy)], "") }

// A Series is the part of a series that one block has.
type Series struct {
	Key
	Source labelled.Source
	Chunk  Chunk
}

// A Chunk is a list of encoded points.
type Chunk []byte

// AppendPoints decodes the chunk. The error wraps [ErrInvalid].
func (c Chunk) AppendPoints(points []aggregate.Point) ([]aggregate.Point, error) {
	return new(PointDecoder).Append(points, c)
}

// A PointDecoder decodes many chunks without allocating for each.
type PointDecoder struct {
	xor chunkenc.XORChunk
	it  chunkenc.Iterator
}

// Append is like [Chunk.AppendPoints].
func (d *PointDecoder) Append(points []aggregate.Point, c Chunk) ([]aggregate.Point, error) {
	xor := &d.xor
	xor.Reset(c)
	if len(c) < countSize || xor.NumSamples() > maxPoints {
		return points, invalid("a chunk is too short or has too many points")
	}
	points = slices.Grow(points, xor.NumSamples())
	it := xor.Iterator(d.it)
	d.it = it
	for last := int64(math.MinInt64); it.Next() != chunkenc.ValNone; {
		t, v := it.At()
		if t <= last {
			return points, invalid("the points of a chunk are not in order")
		}
		points, last = append(points, aggregate.Point{T: t, V: v}), t
	}
	if it.Err() != nil {
		return points, invalid("a chunk is cut short")
	}
	return points, nil
}
