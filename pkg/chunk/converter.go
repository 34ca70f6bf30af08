package chunk

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Converter converts chunks between the formats, and reuses its memory. It is not safe for concurrent use.
type Converter struct {
	decoder Decoder
	builder Builder
	samples []model.Sample

	entities               []transposed
	present, strip, column []byte
}

// A transposed holds the rows of one entity by metric.
type transposed struct {
	name  string
	start int64
	slots bitmap
	// present has the metrics of each row, and values the stored form of those that are present.
	present []uint32
	values  [model.NumMetrics][]uint64
}

// Pack returns the pack of at most [PackSize] chunks. It fails if one is corrupt or has too many rows.
func (v *Converter) Pack(chunks []Chunk) (*Pack, error) {
	p := new(Pack)
	var has ColumnSet
	var heads []byte
	for _, c := range chunks {
		if err := v.transpose(c); err != nil {
			return nil, err
		}
		heads = appendString(heads, v.head(c.Header))
		for id := range ColumnID(NumColumns) {
			column := v.encodeColumn(id)
			p.Columns[id] = appendString(p.Columns[id], column)
			if len(column) > 0 {
				has |= 1 << id
			}
		}
	}
	for id := range (^has).All() {
		p.Columns[id] = nil
	}
	p.Directory = append(binary.AppendUvarint(nil, uint64(has)), heads...)
	return p, nil
}

// Column returns a chunk in the format [Columns], with the same rows but only one metric. The metric must not be
// [model.Usage], which depends on another. Column fails if the chunk is corrupt or has too many rows.
func (v *Converter) Column(c Chunk, m model.Metric) ([]byte, error) {
	if err := v.transpose(c); err != nil {
		return nil, err
	}
	b := v.head(c.Header)
	for _, id := range []ColumnID{ColumnID(m), ColumnID(m) + ownColumns} {
		if column := v.encodeColumn(id); column != nil {
			b = appendString(append(b, byte(id)), column)
		}
	}
	return b, nil
}

// transpose sets the entities to those of a chunk.
func (v *Converter) transpose(c Chunk) error {
	v.entities = v.entities[:0]
	d := &v.decoder
	rows := 0
	for d.Reset(c); d.Next(); rows++ {
		if rows == maxColumnRows {
			return fmt.Errorf("the chunk has more than %d rows", maxColumnRows)
		}
		for i := len(v.entities); i <= d.row; i++ {
			v.entities = slices.Grow(v.entities, 1)[:i+1]
			v.entities[i].reset(&d.state.entities[i].row.Sample, int(d.slots))
		}
		v.entities[d.row].add(d.Row(), (d.Row().Slot-c.Block)/c.seconds())
	}
	return d.Err()
}

func (e *transposed) reset(of *model.Sample, slots int) {
	e.name = of.Name
	e.start = of.Start
	e.slots = append(e.slots[:0], make([]byte, bitmapBytes(slots))...)
	e.present = e.present[:0]
	for m := range e.values {
		e.values[m] = e.values[m][:0]
	}
}

// add adds the row of the slot with an index.
func (e *transposed) add(row *Row, index int64) {
	e.slots[index/8] |= 1 << (index % 8)
	e.present = append(e.present, row.Present())
	for left := row.Present(); left != 0; left &= left - 1 {
		m := model.Metric(bits.TrailingZeros32(left))
		v, _ := row.Get(m)
		switch m {
		case model.Measured:
			v -= uint64(row.Slot)
		case model.Usage:
			if workingSet, ok := row.Get(model.WorkingSet); ok {
				v -= workingSet
			}
		}
		e.values[m] = append(e.values[m], v)
	}
}

// head returns the chunk of the entities without its columns.
func (v *Converter) head(h Header) []byte {
	var all []byte
	for i := range v.entities {
		e := &v.entities[i]
		slots := e.slots
		if int64(len(e.present)) == h.slots() {
			slots = nil
		}
		all = appendString(all, []byte(e.name))
		all = binary.AppendUvarint(all, zigzag(uint64(e.start-h.Block)))
		all = appendString(all, slots)
	}
	return appendString(h.append(nil, Columns), all)
}

// encodeColumn consumes one column of the entities. The result is nil if it has no value, and is valid until the next call.
func (v *Converter) encodeColumn(id ColumnID) []byte {
	m := model.Metric(id % ownColumns)
	v.column = v.column[:0]
	hasValue := false
	for i := range v.entities {
		e := &v.entities[i]
		if m >= model.NumMetrics || columnOf(m, e.name) != id {
			continue
		}
		values := e.values[m]
		hasValue = hasValue || len(values) > 0
		v.present = v.present[:0]
		if 0 < len(values) && len(values) < len(e.present) {
			v.present = appendBitmap(v.present, len(e.present), func(row int) bool { return e.present[row]&(1<<m) != 0 })
		}
		v.strip = appendStrip(v.strip[:0], values, v.present)
		v.column = appendString(v.column, v.strip)
	}
	if !hasValue {
		return nil
	}
	return v.column
}

// Rows returns a chunk in the format [Rows]. If a [Builder] encoded it before it was packed, it has the same bytes again.
func (v *Converter) Rows(c Chunk) ([]byte, error) {
	v.builder.Reset(c.Header)
	d := &v.decoder
	d.Reset(c)
	for more := d.Next(); more; {
		slot := d.Row().Slot
		v.samples = v.samples[:0]
		for more && d.Row().Slot == slot {
			v.samples = append(v.samples, d.Row().Sample)
			more = d.Next()
		}
		if err := v.builder.Append(slot, v.samples); err != nil {
			return nil, corrupt("%v", err)
		}
	}
	return v.builder.AppendChunk(nil), d.Err()
}
