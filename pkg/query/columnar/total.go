package columnar

import "github.com/rollcall-metrics/rollcall/pkg/chunk"

// A Total adds up series of runs, slot by slot. Reset reuses its memory. A Total is not safe for concurrent use.
type Total struct {
	columns int
	buffer  chunk.RunBuffer
	runs    []chunk.Run
	merged  []chunk.Run // scratch
}

// Reset empties the total and sets its number of columns.
func (t *Total) Reset(columns int) {
	t.columns = columns
	t.buffer.Reset()
	t.runs = t.runs[:0]
}

// Runs returns the total, which is valid until it changes.
func (t *Total) Runs() []chunk.Run { return t.runs }

// Add is like [Series.Sum]. The runs must be ordered. Add overwrites the slice, but not the values, and retains neither.
func (t *Total) Add(runs []chunk.Run) { t.merge(runs, false) }

// Fill is like Add, but leaves the values that the total already has unchanged.
func (t *Total) Fill(runs []chunk.Run) { t.merge(runs, true) }

// merge cuts the total and some runs into parts that share either all slots or none. Nearly all runs of a block line up, and need
// no cut.
func (t *Total) merge(runs []chunk.Run, onlyAbsent bool) {
	sums, merged := t.runs, t.merged[:0]
	for len(sums) > 0 && len(runs) > 0 {
		var part chunk.Run
		switch sum, run := &sums[0], &runs[0]; {
		case sum.From < run.From:
			part, sums = cut(sums, sum.SlotsBefore(run.From))
		case run.From < sum.From:
			part, runs = cut(runs, run.SlotsBefore(sum.From))
			part = t.buffer.Clone(&part, t.columns)
		default:
			shared := 1
			if sum.Interval == run.Interval {
				shared = min(sum.Len, run.Len)
			}
			t.combine(sum, run, shared, onlyAbsent)
			start, has := max(sum.Start, run.Start), sum.Has|run.Has
			part, sums = cut(sums, shared)
			_, runs = cut(runs, shared)
			part.Start = start
			part.Has = has
		}
		merged = append(merged, part)
	}
	merged = append(merged, sums...)
	for i := range runs {
		merged = append(merged, t.buffer.Clone(&runs[i], t.columns))
	}
	t.runs, t.merged = merged, t.runs
}

// cut removes n slots from the first of some runs, and returns them.
func cut(runs []chunk.Run, n int) (first chunk.Run, rest []chunk.Run) {
	first = runs[0]
	if n == first.Len {
		return first, runs[1:]
	}
	runs[0] = first.Slice(n, first.Len)
	first.Len = n
	return first, runs
}

// combine adds the values in the first n slots of a run to a sum.
func (t *Total) combine(sum, run *chunk.Run, n int, onlyAbsent bool) {
	for column := range t.columns {
		switch {
		case !run.HasColumn(column):
		case !sum.HasColumn(column):
			copy(sum.Column(column), run.Column(column)[:n])
		case !onlyAbsent:
			addEach(sum.Column(column), run.Column(column)[:n])
		}
	}
}

func addEach(sums, values []uint64) {
	sums = sums[:len(values)]
	for i, v := range values {
		sums[i] += v
	}
}
