package sum

import (
	"errors"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/packed"
)

// Namespace returns the namespace of a record, or "" if it is corrupt.
func Namespace(record []byte) string {
	d := packed.NewDecoder(record)
	return d.Text()
}

var errCorrupt = errors.New("corrupt sum of a namespace")

// readSpans replaces the spans and values of r by the rest of an encoded record. Their slots must lie in the range of q.
func (r *record) readSpans(d *packed.Decoder, q *model.Query) {
	r.spans = r.spans[:0]
	r.values = r.values[:0]
	values := make([]uint64, r.width)
	slotsLeft := heldPoints + model.BlockSeconds // Node checks heldPoints before each block of a namespace.
	for d.More() {
		var s span
		s.gap = int64(d.Uint(uint64(max(0, q.To))))
		s.has = uint32(d.Uint(1<<r.width - 1))
		s.slots = int(d.Uint(uint64(slotsLeft)))
		s.first = r.lastSlot() + s.gap
		for column := range values {
			values[column] += uint64(d.Int())
		}
		isEmpty := s.gap == 0 || s.has == 0 || s.slots == 0
		if isEmpty || s.first < q.From || int64(s.slots) > (q.To-r.lastSlot())/s.gap {
			d.Fail()
			return
		}
		slotsLeft -= s.slots
		r.spans = append(r.spans, s)
		r.values = append(r.values, values...)
	}
}
