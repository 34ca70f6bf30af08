package chunk

// A Run holds consecutive slots of one entity, with an array for each of some metrics, its columns. It has at least one
// slot, and all its slots have the same columns.
type Run struct {
	RunHead
	// Len is the number of slots.
	Len int

	// Column i begins at values[i*stride].
	values []uint64
	stride int
}

// A RunHead describes the first slot of a run.
type RunHead struct {
	// From is the start of the slot in Unix seconds, and Interval its length in seconds.
	From, Interval int64
	// Start is when the entity started, in Unix seconds, or 0 if that is unknown.
	Start int64
	// Has is the mask of the present columns.
	Has uint32
}

// HasColumn reports whether a column is present.
func (h *RunHead) HasColumn(i int) bool { return h.Has>>i&1 != 0 }

// Column returns the value of a column in each slot. The values of an absent column are undefined.
func (r *Run) Column(i int) []uint64 { return r.values[i*r.stride:][:r.Len] }

// Slot returns the start of the slot with an index, in Unix seconds.
func (r *Run) Slot(i int) int64 { return r.From + int64(i)*r.Interval }

// Last returns the start of the last slot, in Unix seconds.
func (r *Run) Last() int64 { return r.Slot(r.Len - 1) }

// End returns the end of the last slot, in Unix seconds.
func (r *Run) End() int64 { return r.Slot(r.Len) }

// Slice returns the slots with the indexes from i up to, but not including, j. The result shares the values of r.
func (r Run) Slice(i, j int) Run {
	r.From = r.Slot(i)
	r.Len = j - i
	r.values = r.values[i:]
	return r
}

// SlotsBefore returns the number of slots that begin before a time, in Unix seconds.
func (r *Run) SlotsBefore(t int64) int {
	switch {
	case t <= r.From:
		return 0
	case t > r.Last():
		return r.Len
	}
	return int((t-r.From-1)/r.Interval) + 1
}

// A RunBuffer holds the values of runs. The zero value is ready to use.
type RunBuffer struct{ values []uint64 }

// Reset frees the values of all runs for reuse.
func (b *RunBuffer) Reset() { b.values = b.values[:0] }

// NewRun returns a run with undefined values, which is valid until the next call of Reset.
func (b *RunBuffer) NewRun(head RunHead, slots, columns int) Run {
	size := slots * columns
	used := len(b.values)
	if used+size > cap(b.values) { // The earlier runs keep the old array.
		b.values = make([]uint64, 0, max(size, 2*cap(b.values)))
		used = 0
	}
	b.values = b.values[:used+size]
	return Run{RunHead: head, Len: slots, values: b.values[used:], stride: slots}
}

// Clone returns a copy of a run with some number of columns.
func (b *RunBuffer) Clone(r *Run, columns int) Run {
	clone := b.NewRun(r.RunHead, r.Len, columns)
	for i := range columns {
		copy(clone.Column(i), r.Column(i))
	}
	return clone
}

// AppendRows appends the runs of n rows to dst. rowAt returns the head of a row and the value of each column. The rows must
// be sorted by slot.
func (b *RunBuffer) AppendRows(dst []Run, n, columns int, rowAt func(i int) (RunHead, []uint64)) []Run {
	all := b.NewRun(RunHead{}, n, columns)
	var expected RunHead // of a row that continues the last run
	for i := range n {
		head, values := rowAt(i)
		for column, v := range values {
			all.values[column*n+i] = v
		}
		if i > 0 && head == expected {
			dst[len(dst)-1].Len++
		} else {
			dst = append(dst, Run{RunHead: head, Len: 1, values: all.values[i:], stride: n})
		}
		expected = head
		expected.From += head.Interval
	}
	return dst
}
