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
		if d.wants != nil && !d.wants(t.Name) {
			continue
		}
		if len(slots) == 0 && d.columns.isDense(t.Name, q.Columns) {
			err = d.visitDense(t, q)
		} else {
			err = d.visitSparse(t, slots, q)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// visitDense visits the current entity, which has the same columns in all slots of the block.
func (d *Decoder) visitDense(t *Table, q *RunRequest) error {
	if !d.columns.hasAny(t.Name, q.Columns) {
		return nil
	}
	run, err := d.columns.readRun(t, q.Columns, q.Buffer)
	if err != nil {
		return err
	}
	first := run.SlotsBefore(q.From)
	end := run.SlotsBefore(min(q.To, run.Last()) + 1)
	if first >= end {
		return nil
	}
	d.runs = append(d.runs[:0], run.Slice(first, end))
	return q.Visit(t.Name, d.runs)
}

// visitSparse visits the current entity, which lacks some slots or values.
func (d *Decoder) visitSparse(t *Table, slots bitmap, q *RunRequest) error {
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
