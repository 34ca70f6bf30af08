package top

import (
	"iter"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

// A stretch holds the values of one metric in consecutive slots of equal length. Times and buckets are
// computed once for a stretch, so that the work for each sample is a plain loop over an array.
type stretch struct {
	from, interval int64 // seconds
	values         []uint64
}

// slot returns the time at which the slot of the value i begins.
func (s stretch) slot(i int) int64 { return s.from + int64(i)*s.interval }

func (s stretch) end() int64 { return s.slot(len(s.values)) }

// total returns the sum of the values, each weighted by its seconds.
func (s stretch) total() float64 { return chunk.Sum(s.values) * float64(s.interval) }

// extremes returns the lowest and the highest value. The stretch must have a value.
func (s stretch) extremes() (low, high uint64) { return chunk.Extremes(s.values) }

// split yields pieces that each lie in one bucket, in order. It cuts a slot that spans several buckets.
func (s stretch) split(g grid) iter.Seq2[int, stretch] {
	return func(yield func(int, stretch) bool) {
		end := min(s.end(), g.bucket(g.n).From)
		for at := s.from; at < end; {
			bucket := g.index(at)
			room := min(end, g.bucket(bucket).To) - at
			i := (at - s.from) / s.interval
			restOfSlot := s.slot(int(i)+1) - at
			piece := stretch{from: at, interval: min(restOfSlot, room), values: s.values[i : i+1]}
			if piece.interval == s.interval {
				piece.values = s.values[i : i+room/s.interval]
			}
			if !yield(bucket, piece) {
				return
			}
			at = piece.end()
		}
	}
}
