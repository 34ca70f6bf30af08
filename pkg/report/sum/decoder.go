package sum

import (
	"encoding/binary"
	"errors"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Namespace returns the namespace of a record, or "" if it is corrupt.
func Namespace(record []byte) string { return (&decoder{b: record}).name() }

var errCorrupt = errors.New("corrupt sum of a namespace")

// A decoder reads a record. After an error, it has no more bytes.
type decoder struct {
	b   []byte
	err error
}

func (d *decoder) fail() { *d = decoder{err: errCorrupt} }

// number reads a number that must not exceed limit.
func (d *decoder) number(limit uint64) uint64 {
	n, size := binary.Uvarint(d.b)
	if size <= 0 || n > limit {
		d.fail()
		return 0
	}
	d.b = d.b[size:]
	return n
}

func (d *decoder) name() string {
	n := d.number(1<<64 - 1)
	if n > uint64(len(d.b)) {
		d.fail()
		return ""
	}
	name := string(d.b[:n])
	d.b = d.b[n:]
	return name
}

// spans replaces the spans and values of r by those of the record. Their slots must lie in the range of q.
func (d *decoder) spans(r *record, q *model.Query) {
	r.spans = r.spans[:0]
	r.values = r.values[:0]
	values := make([]uint64, r.width)
	slotsLeft := heldPoints + model.BlockSeconds // Node checks heldPoints before each block of a namespace.
	for len(d.b) > 0 {
		var s span
		s.gap = int64(d.number(uint64(max(0, q.To))))
		s.has = uint32(d.number(1<<r.width - 1))
		s.slots = int(d.number(uint64(slotsLeft)))
		s.first = r.lastSlot() + s.gap
		for column := range values {
			zigzag := d.number(1<<64 - 1)
			values[column] += zigzag>>1 ^ -(zigzag & 1)
		}
		isEmpty := s.gap == 0 || s.has == 0 || s.slots == 0
		if isEmpty || s.first < q.From || int64(s.slots) > (q.To-r.lastSlot())/s.gap {
			d.fail()
			return
		}
		slotsLeft -= s.slots
		r.spans = append(r.spans, s)
		r.values = append(r.values, values...)
	}
}
