package chunk

import "github.com/rollcall-metrics/rollcall/pkg/model"

// A RunRequest selects the samples that [Decoder.Runs] decodes.
type RunRequest struct {
	// Columns must be among the metrics passed to [Decoder.Only].
	Columns []model.Metric
	// From and To are the inclusive bounds of the slots, in Unix seconds.
	From, To int64
	// Buffer receives the values.
	Buffer *RunBuffer
	// Visit receives the runs of an entity, in time order. It must not retain the slice. Its error ends the decoding.
	Visit func(name string, runs []Run) error
}

// Runs is like [Decoder.Tables], but visits the samples of each entity as runs. It omits entities without samples. A container
// that has restarted is several entities, whose slots may overlap.
func (d *Decoder) Runs(c *Chunk, q *RunRequest) error {
	if c.format == Columns {
		return d.columnRuns(c, q)
	}
	tables, decodeErr := d.Tables(*c, q.Columns, q.From, q.To)
	for i := range tables {
		if err := d.visitTable(&tables[i], q); err != nil {
			return err
		}
	}
	return decodeErr
}

// columnRuns implements [Decoder.Runs] for a chunk by column.
func (d *Decoder) columnRuns(c *Chunk, q *RunRequest) error {
	if err := d.openColumns(c); err != nil {
		return err
	}
	for d.columns.more() {
		t, slots, err := d.nextEntity()
		if err != nil {
			return err
		}
		isWanted := d.wants == nil || d.wants(t.Name)
		if !isWanted || !d.columns.hasAny(t.Name, q.Columns) {
			continue
		}
		if len(slots) == 0 {
			err = d.visitWholeBlock(t, q)
		} else {
			err = d.visitSlots(t, slots, q)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// visitWholeBlock visits the current entity, which has a row in each slot of the block.
func (d *Decoder) visitWholeBlock(t *Table, q *RunRequest) error {
	runs, err := d.columns.readRuns(d.runs[:0], t, q.Columns, q.Buffer)
	if err != nil {
		return err
	}
	d.runs = runs
	runs = between(runs, q.From, q.To)
	if len(runs) == 0 {
		return nil
	}
	return q.Visit(t.Name, runs)
}

// between returns the slots from..to of some ordered runs, and overwrites them.
func between(runs []Run, from, to int64) []Run {
	for len(runs) > 0 && runs[0].Last() < from {
		runs = runs[1:]
	}
	if len(runs) > 0 && runs[0].From < from {
		runs[0] = runs[0].Slice(runs[0].SlotsBefore(from), runs[0].Len)
	}
	for len(runs) > 0 && runs[len(runs)-1].From > to {
		runs = runs[:len(runs)-1]
	}
	if n := len(runs); n > 0 && runs[n-1].Last() > to {
		runs[n-1].Len = runs[n-1].SlotsBefore(to + 1)
	}
	return runs
}

// visitSlots visits the current entity, which has rows only in some slots.
func (d *Decoder) visitSlots(t *Table, slots bitmap, q *RunRequest) error {
	if err := d.columns.readLines(t, slots); err != nil {
		return err
	}
	if err := d.columns.readValues(t, q.Columns); err != nil {
		return err
	}
	t.keep(len(q.Columns), q.From, q.To)
	return d.visitTable(t, q)
}

func (d *Decoder) visitTable(t *Table, q *RunRequest) error {
	if len(t.Lines) == 0 {
		return nil
	}
	width := len(q.Columns)
	d.runs = q.Buffer.AppendRows(d.runs[:0], len(t.Lines), width, func(i int) (RunHead, []uint64) {
		line := t.Lines[i]
		return RunHead{From: line.Slot, Interval: int64(t.Interval), Start: t.Start, Has: line.Has}, t.Values[i*width:][:width]
	})
	return q.Visit(t.Name, d.runs)
}
