package columnar

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"sort"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Bins downsamples one series into steps. It accepts slots and partial steps in
// any order. The order matters only if a column that keeps the last value gets
// two values for the same slot: the one added later wins.
//
// Reset reuses the memory for the next series. Bins is not safe for concurrent
// use.
type Bins struct {
	name     string
	step     int64 // seconds
	metrics  []model.Metric
	reducers []model.Aggregate // of each metric
	// bins is sorted by slot. cells holds len(metrics) cells per bin, in the
	// order in which the bins were created.
	bins  []bin
	cells []cell
	found int // index of the bin that was found last
}

// bin is one step.
type bin struct {
	slot  int64 // the step's start, a multiple of the step in Unix seconds
	start int64 // start of the step's youngest entity
	at    int   // index of its first cell
}

// cell is one column of a step: a sum of n values, or one value. n is 0 if the
// column is absent.
type cell struct {
	hi, lo uint64
	n      uint64 // for the last value: 1 + its offset in the step, in seconds
}

// Reset empties the bins for another series. The caller must not modify metrics
// while the bins are in use.
func (b *Bins) Reset(name string, step int64, agg model.Aggregate, metrics []model.Metric) {
	b.name, b.step, b.metrics = name, step, metrics
	b.bins, b.cells, b.reducers, b.found = b.bins[:0], b.cells[:0], b.reducers[:0], 0
	for _, m := range metrics {
		b.reducers = append(b.reducers, cmp.Or(agg.Of(m), model.Mean))
	}
}

// Len returns the number of steps.
func (b *Bins) Len() int { return len(b.bins) }

// AddSeries adds all points of a series that has the same metrics.
func (b *Bins) AddSeries(s *Series) {
	for i := range s.points {
		p := &s.points[i]
		offset := mod(p.Slot, b.step)
		x := b.find(p.Slot - offset)
		x.start = max(x.start, p.start)
		cells, values := b.cells[x.at:], s.values[p.at:]
		for col, r := range b.reducers {
			if p.Has&(1<<col) == 0 {
				continue
			}
			n := uint64(1)
			if r == model.Last {
				n += uint64(offset)
			}
			cells[col].add(r, values[col], n)
		}
	}
}

// SetSlots sets the ascending slots over which the means of a column are taken. They must include all slots that were added
// with that column. The others count as 0. It does nothing unless the column is a mean.
func (b *Bins) SetSlots(column int, slots []int64) {
	if b.reducers[column] != model.Mean {
		return
	}
	for len(slots) > 0 {
		start := slots[0] - mod(slots[0], b.step)
		n, _ := slices.BinarySearch(slots, start+b.step)
		x := b.find(start)
		b.cells[x.at+column].n = uint64(n)
		slots = slots[n:]
	}
}

// AddPart adds a partial step from [Binned.Row]. Errors wrap
// [chunk.ErrCorrupt].
func (b *Bins) AddPart(values *chunk.Row, weights *model.Values) error {
	if mod(values.Slot, b.step) != 0 {
		return fmt.Errorf("%w: %d is not the start of a step of %d s", chunk.ErrCorrupt, values.Slot, b.step)
	}
	var x *bin
	for col, m := range b.metrics {
		v, ok := values.Get(m)
		if !ok {
			continue
		}
		n, r := uint64(1), b.reducers[col]
		if r == model.Mean || r == model.Last {
			// A mean has at most one value per second of its step, and a last
			// value lies within the step. These bounds keep sums of weights
			// from overflowing.
			n, ok = weights.Get(m)
			if r == model.Last {
				n++
			}
			if !ok || n == 0 || n > uint64(b.step) {
				return fmt.Errorf("%w: weight %d of %v in the step at %d", chunk.ErrCorrupt, n, m, values.Slot)
			}
		}
		if x == nil {
			x = b.find(values.Slot)
			x.start = max(x.start, values.Start)
		}
		b.cells[x.at+col].add(r, v, n)
	}
	return nil
}

// find returns the bin of a step, and creates it if necessary.
func (b *Bins) find(slot int64) *bin {
	if b.found < len(b.bins) && b.bins[b.found].slot == slot {
		return &b.bins[b.found]
	}
	i := len(b.bins)
	if i > 0 && b.bins[i-1].slot >= slot {
		i = sort.Search(i, func(i int) bool { return b.bins[i].slot >= slot })
	}
	b.found = i
	if i == len(b.bins) || b.bins[i].slot != slot {
		b.bins = slices.Insert(b.bins, i, bin{slot: slot, at: len(b.cells)})
		for range b.metrics {
			b.cells = append(b.cells, cell{})
		}
	}
	return &b.bins[i]
}

// add adds v. For a mean, v is a sum of n values. For a last value, n-1 is its
// offset in the step, in seconds.
func (c *cell) add(r model.Aggregate, v, n uint64) {
	switch {
	case r == model.Mean:
		var carry uint64
		c.lo, carry = bits.Add64(c.lo, v, 0)
		c.hi += carry
		c.n += n
	case c.n == 0, r == model.Max && v > c.lo, r == model.Min && v < c.lo, r == model.Last && n >= c.n:
		c.lo, c.n = v, n
	}
}

// value returns the column's aggregated value.
func (c *cell) value(r model.Aggregate) uint64 {
	if r != model.Mean {
		return c.lo
	}
	lo, carry := bits.Add64(c.lo, c.n/2, 0) // rounds half up
	x, _ := bits.Div64(c.hi+carry, lo, c.n)
	return x
}

// Points replaces the content of dst with one point per step.
func (b *Bins) Points(dst *Series) {
	dst.Reset(b.name, b.metrics)
	for i := range b.bins {
		x := &b.bins[i]
		p := Point{Slot: x.slot, start: x.start, at: len(dst.values)}
		for col, r := range b.reducers {
			var v, n uint64
			if c := &b.cells[x.at+col]; c.n > 0 {
				p.Has |= 1 << col
				v = c.value(r)
				if r == model.Mean {
					n = c.n
				}
			}
			dst.values, dst.counts = append(dst.values, v), append(dst.counts, n)
		}
		dst.points = append(dst.points, p)
	}
}

// overflow reports whether a sum exceeds 64 bits. Such a sum cannot be sent as
// a partial step.
func (b *Bins) overflow() bool {
	return slices.ContainsFunc(b.cells, func(c cell) bool { return c.hi > 0 })
}

// weighted reports whether partial steps need weights.
func (b *Bins) weighted() bool {
	return slices.Contains(b.reducers, model.Mean) || slices.Contains(b.reducers, model.Last)
}

// part writes step i to v and w, as values and weights.
func (b *Bins) part(i int, v, w *model.Sample) {
	x := &b.bins[i]
	*v = model.Sample{Name: b.name, Start: x.start}
	*w = *v
	for col, m := range b.metrics {
		c := &b.cells[x.at+col]
		if c.n == 0 {
			continue
		}
		v.Set(m, c.lo)
		switch b.reducers[col] {
		case model.Mean:
			w.Set(m, c.n)
		case model.Last:
			w.Set(m, c.n-1)
		}
	}
}

// mod returns the non-negative remainder of x divided by y.
func mod(x, y int64) int64 { return ((x % y) + y) % y }
