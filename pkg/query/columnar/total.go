package columnar

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Total adds up series of runs, slot by slot. Reset reuses its memory. A Total is not safe for concurrent use.
//
// Nearly all series of a block have the same slots, and are added as arrays. The others are added as points.
type Total struct {
	columns []model.Metric
	buffer  chunk.RunBuffer
	// The total is the sum of aligned and unaligned.
	aligned   []chunk.Run
	unaligned Series
	scratch   Series
}

// Reset empties the total and sets its columns.
func (t *Total) Reset(columns []model.Metric) {
	t.columns = columns
	t.buffer.Reset()
	t.aligned = t.aligned[:0]
	t.unaligned.Reset("", columns)
}

// Add is like [Series.Sum]. The runs must be ordered, and are not retained.
func (t *Total) Add(runs []chunk.Run) {
	switch {
	case len(t.aligned) == 0:
		for i := range runs {
			t.aligned = append(t.aligned, t.buffer.Clone(&runs[i], len(t.columns)))
		}
	case areAligned(t.aligned, runs):
		t.mergeStarts(runs)
		for i := range runs {
			for column := range t.columns {
				addEach(t.aligned[i].Column(column), runs[i].Column(column))
			}
		}
	default:
		t.unaligned.Sum(t.pointsOf(runs))
	}
}

// Fill is like [Series.Fill]. The runs must be ordered, and are not retained.
func (t *Total) Fill(runs []chunk.Run) {
	switch {
	case len(runs) == 0:
	case t.unaligned.Len() == 0 && areAligned(t.aligned, runs):
		t.mergeStarts(runs)
	default:
		t.unalign()
		t.unaligned.Fill(t.pointsOf(runs))
	}
}

// Runs returns the total, which is valid until the next call of a method.
func (t *Total) Runs() []chunk.Run {
	if t.unaligned.Len() > 0 {
		t.unalign()
		t.aligned = t.unaligned.AppendRuns(t.aligned, &t.buffer)
		t.unaligned.Reset("", t.columns)
	}
	return t.aligned
}

// unalign moves the whole total into t.unaligned.
func (t *Total) unalign() {
	t.unaligned.Sum(t.pointsOf(t.aligned))
	t.aligned = t.aligned[:0]
}

// mergeStarts gives each aligned run the start of its youngest entity.
func (t *Total) mergeStarts(runs []chunk.Run) {
	for i := range runs {
		t.aligned[i].Start = max(t.aligned[i].Start, runs[i].Start)
	}
}

// pointsOf returns some runs as a series, which is valid until the next call.
func (t *Total) pointsOf(runs []chunk.Run) *Series {
	t.scratch.Reset("", t.columns)
	t.scratch.AddRuns(runs)
	return &t.scratch
}

// areAligned reports whether two lists of runs have the same slots and the same columns.
func areAligned(a, b []chunk.Run) bool {
	return slices.EqualFunc(a, b, func(a, b chunk.Run) bool {
		sameSlots := a.From == b.From && a.Interval == b.Interval && a.Len == b.Len
		return sameSlots && a.Has == b.Has
	})
}

func addEach(sums, values []uint64) {
	sums = sums[:len(values)]
	for i, v := range values {
		sums[i] += v
	}
}
