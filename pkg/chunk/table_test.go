package chunk

import (
	"maps"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// checkTables compares the tables of each metric with the rows, which may be corrupt.
func checkTables(t *testing.T, c Chunk) {
	t.Helper()
	type cell struct {
		name        string
		start, slot int64
		metric      model.Metric
		value       uint64
	}
	from, to := c.slot(1), c.slot(40)
	var rows, d Decoder
	for m := range model.NumMetrics {
		columns := []model.Metric{m, model.Measured}
		wants := func(name string) bool { return name != "" || m%2 == 0 }
		d.Only(model.MetricsOf(columns...), wants)
		tables, err := d.Tables(c, columns, from, to)
		got, want := map[cell]bool{}, map[cell]bool{}
		for _, table := range tables {
			if slices.ContainsFunc(table.Lines, func(l Line) bool { return l.Has == 0 }) || len(table.Values) != 2*len(table.Lines) {
				t.Fatalf("%v: %+v", m, table)
			}
			for i, v := range table.Values {
				if l := table.Lines[i/2]; l.Has&(1<<(i%2)) != 0 || v != 0 {
					got[cell{table.Name, table.Start, l.Slot, columns[i%2], v}] = true
				}
			}
		}
		for rows.Reset(c); rows.Next(); {
			row := rows.Row()
			for _, column := range columns {
				if v, ok := row.Get(column); ok && wants(row.Name) && from <= row.Slot && row.Slot <= to {
					want[cell{row.Name, row.Start, row.Slot, column, v}] = true
				}
			}
		}
		if rows.Err() != nil { // tables may have stepped over the damage
			maps.DeleteFunc(got, func(c cell, _ bool) bool { return !want[c] })
			err = nil
		}
		if err != nil || !maps.Equal(got, want) {
			t.Fatalf("%v: got %v, %v, want %v", m, got, err, want)
		}
	}
}
