package sum

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
)

// appendRecord appends the encoded sum of some pods of a namespace. All numbers
// are varints, and each name follows its length. A record has:
//
//	the namespace, the number of pods, and their names
//	for each run of points:
//	    the seconds from one point to the next, starting from the previous run or from 0
//	    the mask of the present columns
//	    the number of points
//	    each value of the first point, minus that of the previous run (signed)
//
// The values of a run's other points are 0.
func appendRecord(b []byte, namespace string, pods map[string]bool, s *columnar.Series, width int) []byte {
	b = binary.AppendUvarint(appendName(b, namespace), uint64(len(pods)))
	for pod := range pods {
		b = appendName(b, pod)
	}
	slot, before := int64(0), make([]uint64, width)
	for points := s.Points(); len(points) > 0; {
		first, gap, n := &points[0], points[0].Slot-slot, 1
		for n < len(points) && points[n].Slot-points[n-1].Slot == gap && points[n].Has == first.Has && slices.Max(s.Values(&points[n])) == 0 {
			n++
		}
		for _, v := range [...]uint64{uint64(gap), uint64(first.Has), uint64(n)} {
			b = binary.AppendUvarint(b, v)
		}
		for col, v := range s.Values(first) {
			b, before[col] = binary.AppendVarint(b, int64(v-before[col])), v
		}
		slot, points = points[n-1].Slot, points[n:]
	}
	return b
}

func appendName(b []byte, name string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(name))), name...)
}

// Namespace returns the namespace of a record, or "" if it is corrupt.
func Namespace(record []byte) string { return (&decoder{b: record}).name() }

var errCorrupt = errors.New("corrupt sum of a namespace")

// A decoder reads a record. After an error, it has no more bytes.
type decoder struct {
	b   []byte
	err error
}

// number reads a number that must not exceed limit.
func (d *decoder) number(limit uint64) uint64 {
	n, size := binary.Uvarint(d.b)
	if size <= 0 || n > limit {
		d.b, d.err = nil, errCorrupt
		return 0
	}
	d.b = d.b[size:]
	return n
}

func (d *decoder) name() string {
	n := d.number(1<<64 - 1)
	if n > uint64(len(d.b)) {
		d.b, d.err = nil, errCorrupt
		return ""
	}
	name := string(d.b[:n])
	d.b = d.b[n:]
	return name
}

// points reads the runs into t. Their slots must lie in the range of q.
func (d *decoder) points(t *chunk.Table, q *model.Query) {
	width := q.Metrics.Len()
	t.Lines, t.Values = t.Lines[:0], t.Values[:0]
	slot, values, zeros := int64(0), make([]uint64, width), make([]uint64, width)
	for len(d.b) > 0 {
		gap, has := int64(d.number(uint64(max(0, q.To)))), uint32(d.number(1<<width-1))
		// Node checks heldPoints after each block of a pod.
		n := d.number(uint64(heldPoints + model.BlockSeconds - len(t.Lines)))
		for col := range values {
			zigzag := d.number(1<<64 - 1)
			values[col] += zigzag>>1 ^ -(zigzag & 1)
		}
		for row := values; n > 0; row, n = zeros, n-1 {
			slot += gap
			if gap == 0 || has == 0 || slot < q.From || slot > q.To {
				d.b, d.err = nil, errCorrupt
				return
			}
			t.Lines, t.Values = append(t.Lines, chunk.Line{Slot: slot, Has: has}), append(t.Values, row...)
		}
	}
}
