package sum

import (
	"encoding/binary"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A record is the sum of some pods of a namespace.
type record struct {
	namespace string
	pods      map[string]bool
	spans     []span
	// values has each of width columns for the first slot of each span.
	values []uint64
	width  int

	// step, if not 0, moves the sum of each step to the first slot that has the column, and leaves 0 in the others. That
	// changes neither the mean of the step, nor that of a sum with other records, and zeros need almost no space.
	step int64
	// stepEnd is the end of the last slot's step. sumAt has the index in values of the step's sum of each column in summed.
	stepEnd int64
	summed  uint32
	sumAt   [model.NumMetrics]int
}

// A span is a sequence of slots with the same columns. All values after its first slot are 0.
type span struct {
	// first is in Unix seconds. gap is the distance between the slots, and also that from the previous span.
	first, gap int64
	slots      int
	has        uint32
}

func (s *span) last() int64 { return s.first + int64(s.slots-1)*s.gap }

func newRecord(namespace string, width int, step int64) *record {
	return &record{namespace: namespace, pods: map[string]bool{}, width: width, step: step}
}

// lastSlot returns the last slot in Unix seconds, or 0 if there is none.
func (r *record) lastSlot() int64 {
	if len(r.spans) == 0 {
		return 0
	}
	return r.spans[len(r.spans)-1].last()
}

// add adds a run that follows the last slot.
func (r *record) add(run *chunk.Run) {
	length := max(r.step, 1) // Without a step, each slot has its own sums.
	for i := 0; i < run.Len; {
		if slot := run.Slot(i); slot >= r.stepEnd {
			r.stepEnd = slot - slot%length + length
			r.summed = 0
		}
		part := run.Slice(i, run.SlotsBefore(r.stepEnd))
		r.addToStep(&part)
		i += part.Len
	}
}

// addToStep adds a run that lies in the current step.
func (r *record) addToStep(run *chunk.Run) {
	first := span{first: run.From, gap: run.From - r.lastSlot(), slots: 1, has: run.Has}
	hasSpan := false
	for column := range r.width {
		sum := sumOf(run, column)
		if sum == 0 {
			continue
		}
		if r.summed>>column&1 == 0 {
			if !hasSpan {
				r.addSpan(first)
				hasSpan = true
			}
			r.summed |= 1 << column
			r.sumAt[column] = len(r.values) - r.width + column
		}
		r.values[r.sumAt[column]] += sum
	}
	if !hasSpan {
		r.addZeros(first)
	}
	if run.Len > 1 {
		r.addZeros(span{first: run.Slot(1), gap: run.Interval, slots: run.Len - 1, has: run.Has})
	}
}

// sumOf returns the sum of a column, or 0 if it is absent.
func sumOf(run *chunk.Run, column int) (sum uint64) {
	if !run.HasColumn(column) {
		return 0
	}
	for _, v := range run.Column(column) {
		sum += v
	}
	return sum
}

// addSpan adds a span whose values are 0 so far.
func (r *record) addSpan(s span) {
	r.spans = append(r.spans, s)
	r.values = append(r.values, make([]uint64, r.width)...)
}

// addZeros adds slots whose values stay 0. It extends the last span if it can.
func (r *record) addZeros(s span) {
	if n := len(r.spans); n > 0 && r.spans[n-1].gap == s.gap && r.spans[n-1].has == s.has {
		r.spans[n-1].slots += s.slots
		return
	}
	r.addSpan(s)
}

// valuesOf returns the values in the first slot of the span with an index.
func (r *record) valuesOf(i int) []uint64 { return r.values[i*r.width:][:r.width] }

// append appends the encoded record. All numbers are varints, and each name follows its length. It has:
//
//	the namespace, the number of pods, and their names
//	for each span:
//	    its gap, which for the first span is the time of its first slot
//	    the mask of the present columns
//	    the number of slots
//	    each value of the first slot, minus that of the previous span (signed)
func (r *record) append(b []byte) []byte {
	b = appendName(b, r.namespace)
	b = binary.AppendUvarint(b, uint64(len(r.pods)))
	for pod := range r.pods {
		b = appendName(b, pod)
	}
	previous := make([]uint64, r.width)
	for i, s := range r.spans {
		b = binary.AppendUvarint(b, uint64(s.gap))
		b = binary.AppendUvarint(b, uint64(s.has))
		b = binary.AppendUvarint(b, uint64(s.slots))
		for column, v := range r.valuesOf(i) {
			b = binary.AppendVarint(b, int64(v-previous[column]))
		}
		previous = r.valuesOf(i)
	}
	return b
}

func appendName(b []byte, name string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(name))), name...)
}
