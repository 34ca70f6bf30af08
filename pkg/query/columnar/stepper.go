package columnar

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A stepper downsamples the chunks of one block of a pod or of the node.
type stepper struct {
	selection *selection
	metrics   []model.Metric
	// resolution is the resolution of the output chunks. It divides the start
	// of every step, and is independent of the sampling interval.
	resolution          time.Duration
	decoder             chunk.Decoder
	used, free          []*entity
	last                int    // index in used of the previous row's entity
	total               Series // scratch
	values, weights     chunk.Builder
	v, w                []model.Sample
	coded, codedWeights []byte
}

// entity holds the slots and steps of one entity name.
type entity struct {
	series Series
	bins   Bins
	next   int // index of the next bin to write
}

func (s *stepper) init(c *selection) {
	s.selection, s.metrics = c, c.Metrics.List()
	a, b := c.Step, int64(model.BlockSeconds)
	for b != 0 {
		a, b = b, a%b
	}
	s.resolution = time.Duration(a) * time.Second
}

// read downsamples the selected rows of the chunks. It reports whether all sums
// fit in 64 bits, and returns the first decoding error.
func (s *stepper) read(chunks []chunk.Chunk) (fits bool, failed error) {
	s.free = append(s.free, s.used...)
	s.used, s.last = s.used[:0], 0
	for i := range chunks {
		c := &chunks[i]
		for s.decoder.Reset(*c); s.decoder.Next(); {
			if row := s.decoder.Row(); s.selection.matches(c, row) {
				s.entity(row.Name).series.Add(row.Slot, row.Start, &row.Values)
			}
		}
		if failed == nil {
			failed = s.decoder.Err()
		}
	}
	if s.selection.NoOwn && len(s.used) > 1 {
		if i := slices.IndexFunc(s.used, func(e *entity) bool { return e.series.Name == "" }); i >= 0 {
			s.free = append(s.free, s.used[i])
			s.used = slices.Delete(s.used, i, i+1)
		}
	}
	for _, e := range s.used {
		e.series.Finish()
	}
	if s.selection.Sum {
		s.sum()
	}
	for _, e := range s.used {
		e.bins.Reset(e.series.Name, s.selection.Step, s.selection.Agg, s.metrics)
		e.bins.AddSeries(&e.series)
		if e.bins.overflow() {
			return false, failed
		}
	}
	return true, failed
}

// sum replaces the entities with one that holds their sum; see [model.Query.Sum].
func (s *stepper) sum() {
	own := s.entity("")
	s.total.Reset("", s.metrics)
	for _, e := range s.used {
		if e != own {
			s.total.Sum(&e.series)
			s.free = append(s.free, e)
		}
	}
	s.total.Fill(&own.series)
	own.series, s.total = s.total, own.series
	s.used = append(s.used[:0], own)
}

// entity returns the entity with that name, and creates it if necessary. The
// search starts after the previous hit, because each slot has its rows in the
// same order.
func (s *stepper) entity(name string) *entity {
	for i := range s.used {
		j := (s.last + 1 + i) % len(s.used)
		if s.used[j].series.Name == name {
			s.last = j
			return s.used[j]
		}
	}
	var e *entity
	if n := len(s.free); n > 0 {
		e, s.free = s.free[n-1], s.free[:n-1]
	} else {
		e = new(entity)
	}
	e.series.Reset(name, s.metrics)
	e.next = 0
	s.last = len(s.used)
	s.used = append(s.used, e)
	return e
}

// write sends the steps to out, as one chunk for each block in which steps
// begin. It reports whether there were any steps.
func (s *stepper) write(pod model.PodRef, out Out) (sent bool, failed error) {
	for {
		slot, ok := s.nextSlot()
		if !sent || !ok || model.BlockOf(slot) != s.values.Header().Block {
			if sent {
				failed = s.flush(out)
			}
			if !ok || failed != nil {
				return sent, failed
			}
			h := chunk.Header{Pod: pod, Block: model.BlockOf(slot), Resolution: s.resolution}
			s.values.Reset(h)
			s.weights.Reset(h)
			sent = true
		}
		s.v, s.w = s.v[:0], s.w[:0]
		for _, e := range s.used {
			if e.next < len(e.bins.bins) && e.bins.bins[e.next].slot == slot {
				s.v, s.w = append(s.v, model.Sample{}), append(s.w, model.Sample{})
				e.bins.part(e.next, &s.v[len(s.v)-1], &s.w[len(s.w)-1])
				e.next++
			}
		}
		failed = s.values.Append(slot, s.v)
		if failed == nil {
			failed = s.weights.Append(slot, s.w)
		}
		if failed != nil {
			return sent, failed
		}
	}
}

// nextSlot returns the start of the first unwritten step.
func (s *stepper) nextSlot() (slot int64, ok bool) {
	for _, e := range s.used {
		if e.next < len(e.bins.bins) && (!ok || e.bins.bins[e.next].slot < slot) {
			slot, ok = e.bins.bins[e.next].slot, true
		}
	}
	return slot, ok
}

// flush sends the steps of one block.
func (s *stepper) flush(out Out) error {
	s.coded = s.values.AppendChunk(s.coded[:0])
	if len(s.used) == 0 || !s.used[0].bins.weighted() {
		return out.Binned(s.coded, nil)
	}
	s.codedWeights = s.weights.AppendChunk(s.codedWeights[:0])
	return out.Binned(s.coded, s.codedWeights)
}
