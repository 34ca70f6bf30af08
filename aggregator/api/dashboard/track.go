package dashboard

import (
	"math"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
)

// columns are the queried metrics, in the order of the constants below. The first two are
// served. The other two fill gaps in the first.
var columns = []model.Metric{model.CPU, model.WorkingSet, model.CPUTotal, model.Measured}

const (
	colCPU = iota
	colMemory
	colTotal
	colMeasured
)

// maxGap is the longest gap that is filled, in slots. One or two failures of a kubelet or
// a connection should not show as a dip in a sum over pods, but a node's outage should.
const maxGap = 2

// none marks a slot without a value.
const none = math.MaxUint64

// A track holds the recent slots of one container or node. Samples arrive in order, so
// gaps are filled when a sample is added.
type track struct {
	name  string
	start int64 // of the container, in Unix seconds, as of its last sample
	last  int64 // the slot of the last cell, in Unix seconds; 0 if the track is empty
	// cpu, in millicores, and memory, in bytes, have one cell for each slot up to last.
	cpu, memory []uint64
	// counted is the last sample with CPU usage. It is the start of the next gap.
	counted sample
}

// A sample is a reading of the CPU counter.
type sample struct {
	start    int64  // of the container, in Unix seconds
	total    uint64 // nanoseconds of CPU time
	measured uint64 // Unix seconds
	ok       bool   // total and measured are present
}

// trackSize estimates the bytes of a track with that many cells.
func trackSize(cells int) int { return 16*cells + 160 }

func newTrack(name string, cells int) *track {
	t := &track{name: name, cpu: make([]uint64, cells), memory: make([]uint64, cells)}
	for i := range cells {
		t.cpu[i], t.memory[i] = none, none
	}
	return t
}

// add adds a point with the metrics in columns. It ignores duplicates, and points between
// two slots, which come from nodes with a shorter sampling interval.
func (t *track) add(p *columnar.Point, values []uint64, resolution int64) {
	if p.Slot <= t.last || p.Slot%resolution != 0 {
		return
	}
	t.advance(p.Slot, resolution)
	t.start = p.Start()
	now := sample{start: t.start, total: values[colTotal], measured: values[colMeasured]}
	now.ok = p.Has&(1<<colTotal) != 0 && p.Has&(1<<colMeasured) != 0
	end := len(t.cpu) - 1
	if p.Has&(1<<colMemory) != 0 {
		t.memory[end] = values[colMemory]
		// Memory has no counter, so the previous value fills the gap.
		if before, gap := lastValue(t.memory); gap {
			fill(t.memory, t.memory[before])
		}
	}
	if p.Has&(1<<colCPU) != 0 {
		t.cpu[end] = apiv1.ToAPIUnit(model.CPU, values[colCPU])
		if _, gap := lastValue(t.cpu); gap {
			if mean, ok := t.counted.meanTo(&now); ok {
				fill(t.cpu, mean)
			}
		}
		t.counted = now
	} else if !now.ok && p.Has&(1<<colMeasured) != 0 {
		t.counted = now // the counter fell, so its next increase is incomplete
	}
}

// advance shifts the cells so that slot is the last one.
func (t *track) advance(slot, resolution int64) {
	by := len(t.cpu)
	if t.last != 0 {
		by = int(min((slot-t.last)/resolution, int64(by)))
	}
	for _, cells := range [][]uint64{t.cpu, t.memory} {
		copy(cells, cells[by:])
		for i := len(cells) - by; i < len(cells); i++ {
			cells[i] = none
		}
	}
	t.last = slot
}

// lastValue returns the index of the last value before the final cell. gap reports whether
// there is such a value, with a fillable gap after it.
func lastValue(cells []uint64) (i int, gap bool) {
	end := len(cells) - 1
	for i = end - 1; i >= 0 && i >= end-1-maxGap; i-- {
		if cells[i] != none {
			return i, i < end-1
		}
	}
	return 0, false
}

// fill sets the empty cells directly before the final one.
func fill(cells []uint64, value uint64) {
	for i := len(cells) - 2; cells[i] == none; i-- {
		cells[i] = value
	}
}

// meanTo returns the mean CPU usage between two samples, in millicores. ok is false if the
// container has restarted, or if the counter is missing or has decreased.
func (s *sample) meanTo(later *sample) (mean uint64, ok bool) {
	if !s.ok || !later.ok || s.start != later.start || later.total < s.total || later.measured <= s.measured {
		return 0, false
	}
	seconds := later.measured - s.measured
	return apiv1.ToAPIUnit(model.CPU, (later.total-s.total)/seconds), true
}

// at returns the value of a slot, or none.
func (t *track) at(metric model.Metric, slot, resolution int64) uint64 {
	cells := t.memory
	if metric == model.CPU {
		cells = t.cpu
	}
	i := len(cells) - 1 - int((t.last-slot)/resolution)
	if t.last == 0 || i < 0 || i >= len(cells) {
		return none
	}
	return cells[i]
}
