package chunk

import (
	"iter"
	"math/bits"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// maxColumnRows limits the rows of a chunk by column, which are decoded together and may take no space. It allows 512
// containers at the default interval, and bounds the memory to about 9 MB.
const maxColumnRows = 1 << 15

// A ColumnID is the number of a metric, plus ownColumns for that of the pod itself.
type ColumnID uint8

const (
	ownColumns = 32
	// NumColumns exceeds all ColumnIDs.
	NumColumns = 2 * ownColumns
)

// columnOf returns the column that has a metric of the entity with a name.
func columnOf(m model.Metric, name string) ColumnID {
	if name == "" {
		return ColumnID(m) + ownColumns
	}
	return ColumnID(m)
}

// A ColumnSet has the bit of each of its ColumnIDs.
type ColumnSet uint64

// AllColumns is the set of all columns.
const AllColumns = ^ColumnSet(0)

// ColumnsOf returns the columns that a query needs.
func ColumnsOf(q *model.Query) ColumnSet {
	metrics := q.Metrics
	if metrics == 0 {
		metrics = model.AllMetrics
	}
	if metrics.Has(model.Usage) {
		metrics |= 1 << model.WorkingSet
	}
	set := ColumnSet(metrics)
	if q.Container == "" && q.Where.Match(model.ContainerLabel, "") {
		set |= set << ownColumns
	}
	return set
}

// All yields the columns in ascending order.
func (s ColumnSet) All() iter.Seq[ColumnID] {
	return func(yield func(ColumnID) bool) {
		for left := uint64(s); left != 0; left &= left - 1 {
			if !yield(ColumnID(bits.TrailingZeros64(left))) {
				return
			}
		}
	}
}

// A columnReader decodes a chunk by column, one entity at a time. Its memory is reused for the next chunk.
type columnReader struct {
	header   Header
	slots    int // of the block
	entities input
	has      ColumnSet
	// unread has the rest of each column in has, and current the strip of the current entity.
	unread  [NumColumns]input
	current [NumColumns][]byte
	rows    int

	strips             stripDecoder
	values, workingSet []uint64 // scratch
	// partial has, for each row, the mask of its columns that other rows lack. It is empty if there are none.
	partial []uint32
}

// open finds the columns of a chunk.
func (r *columnReader) open(c *Chunk) error {
	in := input{all: c.body}
	r.header = c.Header
	r.slots = int(c.slots())
	r.entities = input{all: in.string()}
	r.has = 0
	r.rows = 0
	for in.more() {
		id := in.byte()
		if id >= NumColumns || r.has>>id != 0 {
			return corrupt("order of the columns")
		}
		r.has |= 1 << id
		r.unread[id] = input{all: in.string()}
	}
	if in.failed {
		return corrupt("length of a column")
	}
	return nil
}

// metrics returns those of the chunk's columns.
func (r *columnReader) metrics() model.Metrics {
	return model.Metrics(r.has|r.has>>ownColumns) & model.AllMetrics
}

// more reports whether another entity follows.
func (r *columnReader) more() bool { return r.entities.more() }

// next advances to the next entity, and empties t for it. It returns the entity's slots.
func (r *columnReader) next(t *Table) (slots bitmap, _ error) {
	name := r.entities.string()
	t.Start = r.header.Block + int64(unzigzag(r.entities.uvarint()))
	slots = r.entities.string()
	validSlots := len(slots) == 0 || len(slots) == bitmapBytes(r.slots)
	if r.entities.failed || len(name) > model.MaxName || !validSlots {
		return nil, corrupt("definition of an entity")
	}
	if t.Name != string(name) {
		t.Name = string(name)
	}
	t.Interval = int32(r.header.seconds())
	t.Lines = t.Lines[:0]
	t.Values = t.Values[:0]
	ofKind := ColumnSet(model.AllMetrics) << columnOf(0, t.Name)
	for id := range (r.has & ofKind).All() {
		r.current[id] = r.unread[id].string()
		if r.unread[id].failed {
			return nil, corrupt("length of a strip of %q", name)
		}
	}
	return slots, nil
}

// readLines gives t a line without values for each slot of the current entity.
func (r *columnReader) readLines(t *Table, slots bitmap) error {
	lines := slices.Grow(t.Lines, r.slots)[:r.slots]
	slot := r.header.Block
	interval := int64(t.Interval)
	for i := range lines {
		lines[i] = Line{Slot: slot}
		slot += interval
	}
	if len(slots) > 0 {
		n := 0
		for i, l := range lines {
			lines[n] = l
			n += slots.bit(i)
		}
		lines = lines[:n]
	}
	t.Lines = lines
	return r.addRows(len(lines))
}

// addRows counts decoded rows, and fails if the chunk has too many.
func (r *columnReader) addRows(n int) error {
	r.rows += n
	if r.rows > maxColumnRows {
		return corrupt("more than %d rows", maxColumnRows)
	}
	return nil
}

// readValues adds some metrics of the current entity to the lines of t.
func (r *columnReader) readValues(t *Table, columns []model.Metric) error {
	size := len(t.Lines) * len(columns)
	t.Values = slices.Grow(t.Values, size)[:size]
	clear(t.Values)
	r.values = slices.Grow(r.values[:0], len(t.Lines))[:len(t.Lines)]
	for i, m := range columns {
		if len(r.stripOf(m, t.Name)) == 0 {
			continue
		}
		present, err := r.decodeMetric(r.values, t.Name, m)
		if err != nil {
			return err
		}
		if m == model.Measured {
			for row, line := range t.Lines {
				r.values[row] += uint64(line.Slot)
			}
		}
		t.setColumn(i, len(columns), r.values, present)
	}
	return nil
}

// hasAny reports whether the current entity has one of some metrics.
func (r *columnReader) hasAny(name string, columns []model.Metric) bool {
	return slices.ContainsFunc(columns, func(m model.Metric) bool { return len(r.stripOf(m, name)) > 0 })
}

// readRuns appends the runs of the current entity to dst. The entity must have a row in each slot, and one of the columns.
func (r *columnReader) readRuns(dst []Run, t *Table, columns []model.Metric, buffer *RunBuffer) ([]Run, error) {
	if err := r.addRows(r.slots); err != nil {
		return nil, err
	}
	block := buffer.NewRun(RunHead{From: r.header.Block, Interval: int64(t.Interval), Start: t.Start}, r.slots, len(columns))
	r.partial = r.partial[:0]
	for i, m := range columns {
		if len(r.stripOf(m, t.Name)) == 0 {
			continue
		}
		present, err := r.decodeMetric(block.Column(i), t.Name, m)
		if err != nil {
			return nil, err
		}
		if m == model.Measured {
			addSlots(block.Column(i), block.From, block.Interval)
		}
		if present == nil {
			block.Has |= 1 << i
		} else {
			r.addPartial(i, present)
		}
	}
	if len(r.partial) == 0 {
		return append(dst, block), nil
	}
	return appendPartial(dst, &block, r.partial), nil
}

// addPartial adds a column to the masks of the rows that have it.
func (r *columnReader) addPartial(column int, present bitmap) {
	if len(r.partial) == 0 {
		r.partial = append(r.partial, make([]uint32, r.slots)...)
	}
	for row := range r.partial {
		r.partial[row] |= uint32(present.bit(row)) << (column % 32)
	}
}

// appendPartial cuts a run wherever the mask of its further columns changes, and appends the parts with values to dst.
func appendPartial(dst []Run, whole *Run, masks []uint32) []Run {
	for first := 0; first < len(masks); {
		end := first + 1
		for end < len(masks) && masks[end] == masks[first] {
			end++
		}
		if has := whole.Has | masks[first]; has != 0 {
			dst = append(dst, whole.Slice(first, end))
			dst[len(dst)-1].Has = has
		}
		first = end
	}
	return dst
}

// addSlots turns offsets from consecutive slots into times.
func addSlots(offsets []uint64, slot, interval int64) {
	for i := range offsets {
		offsets[i] += uint64(slot)
		slot += interval
	}
}

// decodeMetric reads a metric that the current entity has into values, which has an element for each row. Absent values are
// undefined, and times of measurement are offsets from their slots. present is nil if all rows have a value.
func (r *columnReader) decodeMetric(values []uint64, name string, m model.Metric) (present bitmap, _ error) {
	present, valid := r.strips.decode(values, r.stripOf(m, name))
	if valid && m == model.Usage {
		valid = r.addWorkingSet(values, name)
	}
	if !valid {
		return nil, corrupt("%v of %q in block %d", m, name, r.header.Block)
	}
	return present, nil
}

// addWorkingSet turns the stored form of the usage into its values. It reports whether the working set is valid.
func (r *columnReader) addWorkingSet(usage []uint64, name string) bool {
	strip := r.stripOf(model.WorkingSet, name)
	if len(strip) == 0 {
		return true
	}
	r.workingSet = slices.Grow(r.workingSet[:0], len(usage))[:len(usage)]
	_, valid := r.strips.decode(r.workingSet, strip)
	for i, v := range r.workingSet {
		usage[i] += v
	}
	return valid
}

func (r *columnReader) stripOf(m model.Metric, name string) []byte {
	id := columnOf(m, name)
	if r.has&(1<<id) == 0 {
		return nil
	}
	return r.current[id]
}
