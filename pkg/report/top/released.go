package top

import "github.com/rollcall-metrics/rollcall/pkg/period"

// weigh completes a summary from an agent of 52dc209, so that it can be merged with weighted ones. Such an
// agent counts each sample as one slot of [Request.Resolution]. sent is the grid of its curves.
func (r *Request) weigh(s *summary, sent grid) {
	buckets := r.buckets()
	for m := range s.tracks {
		t := &s.tracks[m]
		t.lastSlot = max(0, t.sampled.Bounds().To-r.Resolution)
		if sent != buckets && len(t.curve.values) > 0 {
			t.curve = t.regridded(sent, buckets)
		}
	}
	if s.use != nil {
		s.use.CPU.Repeat(uint32(r.Resolution))
		s.use.Memory.Repeat(uint32(r.Resolution))
	}
}

// regridded converts the track's curve of sums to another grid. It spreads each sum evenly over the sampled
// time of its bucket.
func (t *track) regridded(from, to grid) (c curve) {
	sampled := from.seconds(t.sampled)
	for _, p := range t.sampled {
		start := p.From
		for bucket, seconds := range from.overlaps(p) {
			mean := t.curve.at(bucket) / float64(sampled[bucket])
			for into, shared := range to.overlaps(period.Period{From: start, To: start + seconds}) {
				c.add(into, mean*float64(shared))
			}
			start += seconds
		}
	}
	return c
}
