package chunk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// maxEntities bounds the entities of one chunk, so that hostile bytes
	// cost at most about 2 MB of decoder state: 512 containers that restart
	// eight times in one block.
	maxEntities = 4096
	// pageBits is log2 of the page size. Memory and storage are allocated in
	// pages.
	pageBits = 12
	pageMask = 1<<pageBits - 1
)

// ErrCorrupt is wrapped by every error that reports an invalid chunk.
var ErrCorrupt = errors.New("corrupt chunk")

func corrupt(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrCorrupt, fmt.Sprintf(format, args...))
}

// paged is the mask of the metrics that are usually multiples of the page size.
const paged = 1<<model.WorkingSet | 1<<model.Usage | 1<<model.RSS | 1<<model.Swap |
	1<<model.RootFS | 1<<model.Logs | 1<<model.Ephemeral |
	1<<model.FSCapacity | 1<<model.FSAvailable | 1<<model.FSUsed |
	1<<model.ImageFS | 1<<model.ImageFSCapacity | 1<<model.ImageFSAvailable

const allMetrics = 1<<model.NumMetrics - 1

// An entity is the state that builder and decoder keep for one entity.
type entity struct {
	// skip is the mask of the metrics that a decoder skips.
	skip uint32
	// row has the entity's name and start and, in a decoder, its last row.
	row Row
	coder
}

// A coder holds the state of an entity's last row. The next row is encoded
// relative to it.
type coder struct {
	// present and before are the last two distinct presence masks. The
	// kubelet's light and full responses alternate, and returning to before
	// costs one byte.
	present, before uint32
	// coded holds the last known values, transformed by code.
	coded [model.NumMetrics]uint64
}

// state is the result of the tuples so far.
type state struct {
	index    int64 // slot within the block of the last tuple; −1 before the first
	entities []entity
	live     []int // entities of the last tuple, ascending
}

func (s *state) reset() {
	s.index = -1
	s.entities = s.entities[:0]
	s.live = s.live[:0]
}

// code transforms a value into a form that rarely changes. Deltas are computed
// on that form. usage is the last known value of model.Usage, including this
// row's.
func code(m model.Metric, v, usage uint64, slot int64) uint64 {
	switch m {
	case model.Measured:
		return v - uint64(slot)
	case model.WorkingSet:
		return usage - v
	}
	return v
}

// value is the inverse of code. For the working set code is its own inverse.
func value(m model.Metric, c, usage uint64, slot int64) uint64 {
	if m == model.Measured {
		return c + uint64(slot)
	}
	return code(m, c, usage, slot)
}

func zigzag(d uint64) uint64   { return d<<1 ^ uint64(int64(d)>>63) }
func unzigzag(z uint64) uint64 { return z>>1 ^ -(z & 1) }

// appendDelta appends the difference between prev and cur of a changed metric.
func appendDelta(b []byte, m model.Metric, prev, cur uint64) []byte {
	if paged&(1<<m) == 0 {
		return binary.AppendUvarint(b, zigzag(cur-prev))
	}
	// Pages have 52 bits, so that their zigzag difference has room for a flag.
	pages := zigzag(cur>>pageBits-prev>>pageBits) << 1
	if cur&pageMask == prev&pageMask {
		return binary.AppendUvarint(b, pages)
	}
	b = binary.AppendUvarint(b, pages|1)
	return binary.AppendUvarint(b, cur&pageMask)
}

// more is the continuation bit of a varint, in each of eight bytes.
const more = 0x8080808080808080

// uvarint decodes the varint at b[i:]. It returns the value and the next
// offset, which is 0 on failure. It dominates decoding time, so it reads up to
// eight bytes at once: a branch per byte would often be mispredicted.
func uvarint(b []byte, i int) (uint64, int) {
	if i+8 <= len(b) {
		x := binary.LittleEndian.Uint64(b[i : i+8])
		if x&0x80 == 0 {
			return x & 0x7f, i + 1
		}
		if last := ^x & more; last != 0 {
			x &= (last ^ (last - 1)) &^ more
			x = x&0x007f007f007f007f | x>>1&0x3f803f803f803f80
			x = x&0x00003fff00003fff | x>>2&0x0fffc0000fffc000
			return x&0x0fffffff | x>>4&0x00fffffff0000000, i + bits.TrailingZeros64(last)>>3 + 1
		}
	}
	x, n := binary.Uvarint(b[i:])
	if n <= 0 {
		return 0, 0
	}
	return x, i + n
}

// skipUvarint returns the offset after the varint at b[i:]. The offset exceeds
// len(b) if the varint is incomplete.
func skipUvarint(b []byte, i int) int {
	for ; i+8 <= len(b); i += 8 {
		if last := ^binary.LittleEndian.Uint64(b[i:i+8]) & more; last != 0 {
			return i + bits.TrailingZeros64(last)>>3 + 1
		}
	}
	for i < len(b) && b[i] >= 0x80 {
		i++
	}
	return i + 1
}

// appendRow appends a row that encodes v, except for the metrics in without,
// and updates e.
func (e *entity) appendRow(b []byte, v *model.Values, without model.Metrics, slot int64) []byte {
	present := v.Present() &^ uint32(without)
	usage, ok := v.Get(model.Usage)
	if !ok || without.Has(model.Usage) {
		usage = e.coded[model.Usage]
	}
	var changed uint32
	var next [model.NumMetrics]uint64
	for p := present; p != 0; p &= p - 1 {
		m := model.Metric(bits.TrailingZeros32(p))
		x, _ := v.Get(m)
		next[m] = code(m, x, usage, slot)
		if next[m] != e.coded[m] {
			changed |= 1 << m
		}
	}
	head := uint64(changed) << 1
	if present != e.present {
		head |= 1
	}
	b = binary.AppendUvarint(b, head)
	if present != e.present {
		if present == e.before {
			b = append(b, 0)
		} else {
			b = binary.AppendUvarint(b, uint64(present)+1)
		}
		e.present, e.before = present, e.present
	}
	for ; changed != 0; changed &= changed - 1 {
		m := model.Metric(bits.TrailingZeros32(changed))
		b = appendDelta(b, m, e.coded[m], next[m])
		e.coded[m] = next[m]
	}
	return b
}

// readRow decodes the row at b[i:] into e's coder, skipping the metrics in
// e.skip. It returns the mask of changed metrics and the offset of the next
// row, which is 0 on failure.
func (e *entity) readRow(b []byte, i int) (changed uint32, next int) {
	var head uint64
	if i < len(b) && b[i] < 0x80 { // the common case, inlined
		head, i = uint64(b[i]), i+1
	} else if head, i = uvarint(b, i); i == 0 || head>>1 > allMetrics {
		return 0, 0
	}
	if head&1 != 0 {
		var p uint64
		p, i = uvarint(b, i)
		if i == 0 || p > allMetrics+1 {
			return 0, 0
		}
		e.present, e.before = e.before, e.present
		if p > 0 {
			e.present = uint32(p - 1)
		}
	}
	changed = uint32(head >> 1)
	for left := changed; left != 0; left &= left - 1 {
		if uint(i) >= uint(len(b)) {
			return 0, 0
		}
		bit := left & -left
		if bit&e.skip != 0 {
			if bit&paged&-uint32(b[i]&1) != 0 { // an offset within the page follows
				i = skipUvarint(b, i)
			}
			i = skipUvarint(b, i)
			continue
		}
		z, v := uint64(b[i]), &e.coded[bits.TrailingZeros32(bit)]
		if z < 0x80 {
			i++
		} else if z, i = uvarint(b, i); i == 0 {
			return 0, 0
		}
		if bit&paged == 0 {
			*v += unzigzag(z)
		} else if *v += unzigzag(z>>1) << pageBits; z&1 != 0 {
			z, i = uvarint(b, i)
			if i == 0 || z > pageMask {
				return 0, 0
			}
			*v = *v&^pageMask | z
		}
	}
	if i > len(b) {
		return 0, 0
	}
	return changed, i
}

// derived is the mask of the metrics that depend on more than their own delta.
const derived = 1<<model.Measured | 1<<model.WorkingSet

// update sets e.row to the row that was read last. It writes only the values
// that may have changed.
func (e *entity) update(slot int64, changed uint32) {
	e.row.Slot = slot
	had, has := e.row.Present(), e.present&^e.skip
	for gone := had &^ has; gone != 0; gone &= gone - 1 {
		e.row.Unset(model.Metric(bits.TrailingZeros32(gone)))
	}
	for moved := has & (changed | derived | ^had); moved != 0; moved &= moved - 1 {
		m := model.Metric(bits.TrailingZeros32(moved))
		e.row.Set(m, value(m, e.coded[m], e.coded[model.Usage], slot))
	}
}

// values writes the entity's present metrics in the given slot to v.
func (e *entity) values(v *model.Values, slot int64) {
	*v = model.Values{}
	for p := e.present; p != 0; p &= p - 1 {
		m := model.Metric(bits.TrailingZeros32(p))
		v.Set(m, value(m, e.coded[m], e.coded[model.Usage], slot))
	}
}
