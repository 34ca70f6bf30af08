package remotewrite

import (
	"math"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

const (
	// staleMarker is the NaN that ends a series, in both versions of the protocol.
	staleMarker uint64 = 0x7ff0000000000002
	// maxMissed is the number of consecutive sampled slots in which a series may lack a value while
	// its entity exists. Storage and network are sampled in every fourth slot, and one of those may
	// fail.
	maxMissed = 8
)

// An observation is the state of an entity in one slot.
type observation struct {
	slot  int64           // Unix seconds
	point *columnar.Point // nil if the entity has no sample
	ended bool            // the entity no longer exists
}

// appendObservations merges the points of an entity with the node's ticks, by slot.
func appendObservations(all []observation, kind model.Kinds, points []columnar.Point, ticks []tick) []observation {
	for len(points) > 0 || len(ticks) > 0 {
		if len(points) == 0 || len(ticks) > 0 && ticks[0].slot < points[0].Slot {
			all = append(all, observation{slot: ticks[0].slot, ended: ticks[0].complete&kind != 0})
			ticks = ticks[1:]
			continue
		}
		if len(ticks) > 0 && ticks[0].slot == points[0].Slot {
			ticks = ticks[1:]
		}
		all = append(all, observation{slot: points[0].Slot, point: &points[0]})
		points = points[1:]
	}
	return all
}

// value returns the family's value in a point, in base units, and when it was measured,
// in Unix milliseconds. The point may be nil.
func (f *family) value(s *columnar.Series, p *columnar.Point) (x float64, at int64, ok bool) {
	if p == nil {
		return 0, 0, false
	}
	at = p.Slot
	if p.Has&(1<<model.Measured) != 0 {
		at = int64(s.Values(p)[model.Measured])
	}
	if f.metric == started {
		return float64(p.Start()), at * 1000, p.Start() > 0
	}
	return float64(s.Values(p)[f.metric]) / f.perBase, at * 1000, p.Has&(1<<f.metric) != 0
}

// appendSamples appends a sample for each measurement, however often it was sampled, and a stale
// marker where the series ends. Observations before the slot from were sent earlier. They
// determine the store's newest sample, which all further samples must follow.
func (f *family) appendSamples(b []byte, s *columnar.Series, observations []observation, from int64) (_ []byte, samples int) {
	var (
		last   int64 // time of the newest sample or marker, in Unix milliseconds
		live   bool  // the newest is a sample
		missed int
	)
	for _, o := range observations {
		x, at, ok := f.value(s, o.point)
		switch {
		case ok:
			missed = 0
			if at <= last {
				if live || f.counter {
					continue
				}
				// The series is back with a measurement from before its marker. Sums need a gauge at
				// once. A counter waits for the next measurement, because a wrong time distorts rates.
				at = last + 1
			}
		case !live:
			continue
		default:
			missed++
			if !o.ended && missed <= maxMissed {
				continue
			}
			x, at = math.Float64frombits(staleMarker), max(o.slot*1000, last+1)
		}
		last, live = at, ok
		if o.slot >= from {
			b = remotewrite.AppendSample(b, at, x)
			samples++
		}
	}
	return b, samples
}
