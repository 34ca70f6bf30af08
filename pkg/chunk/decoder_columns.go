package chunk

import (
	"math"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// readColumns sets d.tables to the entities of the open chunk, with a line for each row. An entity that [Decoder.Only]
// excludes has no values, and has lines only if allLines is set. After an error, the tables are those of the earlier entities.
func (d *Decoder) readColumns(columns []model.Metric, allLines bool) error {
	for r := d.columns; r.more(); {
		complete := len(d.tables)
		t, slots, err := d.nextEntity()
		wanted := err == nil && (d.wants == nil || d.wants(t.Name))
		if err == nil && (wanted || allLines) {
			err = r.readLines(t, slots)
		}
		if err == nil && wanted {
			err = r.readValues(t, columns)
		}
		if err != nil {
			d.tables = d.tables[:complete]
			return err
		}
	}
	return nil
}

// nextEntity advances to the next entity of the open chunk, and adds an empty table for it. It also returns the entity's slots.
func (d *Decoder) nextEntity() (*Table, bitmap, error) {
	n := len(d.tables)
	if n == maxEntities {
		return nil, nil, corrupt("more than %d entities", maxEntities)
	}
	d.tables = slices.Grow(d.tables, 1)[:n+1] // reuses an earlier table's memory
	t := &d.tables[n]
	slots, err := d.columns.next(t)
	return t, slots, err
}

func (d *Decoder) openColumns(c *Chunk) error {
	if d.columns == nil {
		d.columns = new(columnReader)
	}
	d.tables = d.tables[:0]
	return d.columns.open(c)
}

// columnTables implements [Decoder.Tables] for a chunk by column.
func (d *Decoder) columnTables(c *Chunk, columns []model.Metric, from, to int64) ([]Table, error) {
	if err := d.openColumns(c); err != nil {
		return nil, err
	}
	err := d.readColumns(columns, false)
	for i := range d.tables {
		d.tables[i].keep(len(columns), from, to)
	}
	return d.tables, err
}

// A rowCursor is the position of [Decoder.Next] in the tables of a chunk by column.
type rowCursor struct {
	columns []model.Metric
	// lines has the index of the next line of each table.
	lines []int
}

// resetColumns implements [Decoder.Reset] for a chunk by column.
func (d *Decoder) resetColumns(c *Chunk) error {
	if err := d.openColumns(c); err != nil {
		return err
	}
	d.cursor.columns = (d.columns.metrics() &^ model.Metrics(d.skip)).List()
	if err := d.readColumns(d.cursor.columns, true); err != nil {
		return err
	}
	d.cursor.lines = d.cursor.lines[:0]
	for i := range d.tables {
		d.define([]byte(d.tables[i].Name), d.tables[i].Start)
		d.cursor.lines = append(d.cursor.lines, 0)
	}
	return nil
}

// nextOfColumns implements [Decoder.Next] for a chunk by column.
func (d *Decoder) nextOfColumns() bool {
	if d.next == len(d.state.live) && !d.findSlot() {
		return false
	}
	d.row = d.state.live[d.next]
	d.next++
	at := d.cursor.lines[d.row]
	d.cursor.lines[d.row]++

	t := &d.tables[d.row]
	line := t.Lines[at]
	row := d.Row()
	row.Slot = line.Slot
	for i, m := range d.cursor.columns {
		if line.Has&(1<<i) != 0 {
			row.Set(m, t.Values[at*len(d.cursor.columns)+i])
		} else {
			row.Unset(m)
		}
	}
	return true
}

// findSlot sets the live entities to those of the next slot with rows, and reports whether there is one.
func (d *Decoder) findSlot() bool {
	first := int64(math.MaxInt64)
	live := d.state.live[:0]
	for i, at := range d.cursor.lines {
		lines := d.tables[i].Lines
		switch {
		case at == len(lines) || lines[at].Slot > first:
		case lines[at].Slot == first:
			live = append(live, i)
		default:
			first = lines[at].Slot
			live = append(live[:0], i)
		}
	}
	d.state.live = live
	d.next = 0
	return len(live) > 0
}
