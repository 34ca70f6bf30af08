package columnar

import "github.com/rollcall-metrics/rollcall/pkg/chunk"

// AreOrdered reports whether each run follows the last slot of the previous one.
func AreOrdered(runs []chunk.Run) bool {
	for i := 1; i < len(runs); i++ {
		if runs[i].From <= runs[i-1].Last() {
			return false
		}
	}
	return true
}

// AddRuns adds the slots of some runs that have the series' columns, as [Series.Add] would.
func (s *Series) AddRuns(runs []chunk.Run) {
	for i := range runs {
		r := &runs[i]
		for row := range r.Len {
			p := Point{Slot: r.Slot(row), Has: r.Has, Interval: int32(r.Interval), start: r.Start, at: len(s.values)}
			for column := range s.metrics {
				var v uint64
				if r.HasColumn(column) {
					v = r.Column(column)[row]
				}
				s.values = append(s.values, v)
			}
			s.add(p)
		}
	}
}

// AppendRuns appends the points of a sorted series to dst. The runs have their values in buffer.
func (s *Series) AppendRuns(dst []chunk.Run, buffer *chunk.RunBuffer) []chunk.Run {
	return buffer.AppendRows(dst, s.Len(), len(s.metrics), func(i int) (chunk.RunHead, []uint64) {
		p := &s.points[i]
		return chunk.RunHead{From: p.Slot, Interval: int64(p.Interval), Start: p.start, Has: p.Has}, s.Values(p)
	})
}
