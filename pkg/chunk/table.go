package chunk

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Table holds selected metrics, its columns, of one entity in a chunk.
type Table struct {
	// Name and Start are as in a [model.Sample].
	Name  string
	Start int64
	// Interval is the sampling interval of the chunk, in seconds.
	Interval int32
	// Lines is sorted by slot. Values holds each column of each line; an absent
	// value is 0.
	Lines  []Line
	Values []uint64
}

// A Line is a slot in which an entity has any of a table's columns.
type Line struct {
	Slot int64  // Unix seconds
	Has  uint32 // bit i: column i is present
}

// Tables returns a table for each entity of a chunk, restricted to the slots
// from..to, in Unix seconds. It is faster than iterating over rows. The tables
// are valid until the next call.
//
// The columns must be among the metrics passed to [Decoder.Only]. Entities that
// Only excludes have empty tables. An error wraps [ErrCorrupt], and the tables
// then hold what was read before it.
func (d *Decoder) Tables(c Chunk, columns []model.Metric, from, to int64) ([]Table, error) {
	if c.format == Columns {
		return d.columnTables(&c, columns, from, to)
	}
	d.Reset(c)
	d.tables = d.tables[:0]
	for d.at < len(d.body) {
		if err := d.readTuple(); err != nil {
			return d.tables, err
		}
		entities, slot := d.state.entities, d.slot
		for i := len(d.tables); i < len(entities); i++ {
			d.tables = slices.Grow(d.tables, 1)[:i+1] // reuses an earlier table's memory
			t, row := &d.tables[i], &entities[i].row
			t.Name, t.Start, t.Lines, t.Values = row.Name, row.Start, t.Lines[:0], t.Values[:0]
			t.Interval = int32(c.seconds())
		}
		for _, i := range d.state.live {
			e := &entities[i]
			_, d.at = e.readRow(d.body, d.at)
			if d.at == 0 {
				return d.tables, d.corruptRow(i)
			}
			if e.skip != allMetrics && from <= slot && slot <= to {
				d.tables[i].add(slot, &e.coder, columns)
			}
		}
	}
	return d.tables, nil
}

// add adds the row that was read last.
func (t *Table) add(slot int64, c *coder, columns []model.Metric) {
	var has uint32
	for i, m := range columns {
		var v uint64
		if c.present>>(m%32)&1 != 0 {
			v = value(m, c.coded[m], c.coded[model.Usage], slot)
			has |= 1 << (i % 32)
		}
		t.Values = append(t.Values, v)
	}
	if has == 0 {
		t.Values = t.Values[:len(t.Values)-len(columns)]
		return
	}
	t.Lines = append(t.Lines, Line{slot, has})
}

// setColumn sets one of width columns, which is absent so far. present is nil if all lines have a value.
func (t *Table) setColumn(column, width int, values []uint64, present bitmap) {
	lines := t.Lines[:len(values)]
	cells := t.Values
	bit := uint32(1) << (column % 32)
	for i, v := range values {
		if present == nil || present.bit(i) != 0 {
			lines[i].Has |= bit
			cells[i*width+column] = v
		}
	}
}

// keep removes the lines without values, and those outside the slots from..to.
func (t *Table) keep(width int, from, to int64) {
	isEmpty := func(l Line) bool { return l.Has == 0 }
	n := len(t.Lines)
	if n == 0 || from <= t.Lines[0].Slot && t.Lines[n-1].Slot <= to && !slices.ContainsFunc(t.Lines, isEmpty) {
		return
	}
	kept := 0
	for i, l := range t.Lines {
		if l.Has == 0 || l.Slot < from || l.Slot > to {
			continue
		}
		if kept < i {
			t.Lines[kept] = l
			copy(t.Values[kept*width:], t.Values[i*width:][:width])
		}
		kept++
	}
	t.Lines = t.Lines[:kept]
	t.Values = t.Values[:kept*width]
}
