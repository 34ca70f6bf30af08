package chunk

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
)

// The first byte of a strip has two flags, and above them the shift.
const (
	partialFlag = 1 << iota
	sparseFlag
	flagBits = iota
)

// maxWidth lets a delta be read with one load of eight bytes, at whichever bit it begins.
const maxWidth = 56

// appendStrip appends the strip of some values, which it overwrites. present is empty if all rows have one.
func appendStrip(dst []byte, values []uint64, present bitmap) []byte {
	if len(values) == 0 {
		return dst
	}
	head := len(dst)
	dst = append(dst, 0)
	if len(present) > 0 {
		dst[head] |= partialFlag
		dst = append(dst, present...)
	}
	dst = binary.AppendUvarint(dst, values[0])

	deltas, shift := deltasOf(values)
	var lengths bitLengths
	for _, d := range deltas {
		lengths[bits.Len64(d)]++
	}
	changed := len(deltas) - lengths[0]
	if changed == 0 {
		return dst
	}
	dst[head] |= byte(shift) << flagBits
	width, size := lengths.bestWidth(len(deltas))
	if sparseWidth, sparseSize := lengths.bestWidth(changed); sparseSize+bitmapBytes(len(deltas)) < size {
		dst[head] |= sparseFlag
		dst = appendBitmap(dst, len(deltas), func(i int) bool { return deltas[i] != 0 })
		deltas = slices.DeleteFunc(deltas, func(d uint64) bool { return d == 0 })
		width = sparseWidth
	}
	return appendDeltas(dst, deltas, width)
}

// deltasOf replaces all values but the first by their deltas. shift counts the trailing zeros that they had in common, as
// sizes in pages do.
func deltasOf(values []uint64) (deltas []uint64, shift int) {
	var union uint64
	for i := len(values) - 1; i > 0; i-- {
		values[i] -= values[i-1]
		union |= values[i]
	}
	shift = bits.TrailingZeros64(union)
	deltas = values[1:]
	for i, d := range deltas {
		deltas[i] = zigzag(uint64(int64(d) >> shift))
	}
	return deltas, shift
}

// bitLengths counts the deltas of each length.
type bitLengths [65]int

// bestWidth returns the width with which n deltas, which include all that are not 0, take the fewest bytes.
func (l *bitLengths) bestWidth(n int) (best, bytes int) {
	longest := len(l) - 1
	for l[longest] == 0 {
		longest--
	}
	bytes = math.MaxInt
	for width := min(longest, maxWidth); width >= 0; width-- {
		size := bitmapBytes(n * width)
		for length := width + 1; length <= longest && size < bytes; length++ {
			exception := 1 + (length-width+6)/7
			size += l[length] * exception
		}
		if size < bytes {
			best = width
			bytes = size
		}
	}
	return best, bytes
}

func appendDeltas(dst []byte, deltas []uint64, width int) []byte {
	dst = append(dst, byte(width))
	var pending uint64
	pendingBits := 0
	for _, d := range deltas {
		pending |= (d & (1<<width - 1)) << pendingBits
		for pendingBits += width; pendingBits >= 8; pendingBits -= 8 {
			dst = append(dst, byte(pending))
			pending >>= 8
		}
	}
	if pendingBits > 0 {
		dst = append(dst, byte(pending))
	}
	for i, d := range deltas {
		if high := d >> width; high != 0 {
			dst = binary.AppendUvarint(dst, uint64(i))
			dst = binary.AppendUvarint(dst, high)
		}
	}
	return dst
}

// A strip is a decoded one. Its memory is reused for the next.
type strip struct {
	// values has an element for each row, which is 0 if it is absent. It is empty if all are.
	values []uint64
	// present is nil if all rows have a value.
	present bitmap
	padded  []byte
}

// decode reads the strip of an entity with some rows, and reports whether it is valid.
func (s *strip) decode(b []byte, rows int) bool {
	s.values = s.values[:0]
	s.present = nil
	if len(b) == 0 {
		return true
	}
	in := input{rest: b}
	head := in.byte()
	n := rows
	if head&partialFlag != 0 {
		s.present = in.bitmap(rows)
		if in.failed {
			return false
		}
		n = s.present.count(rows)
	}
	if n == 0 {
		return false
	}
	s.values = slices.Grow(s.values, rows)[:rows]
	v := in.uvarint()
	s.values[0] = v
	later := s.values[1:n]
	s.readDeltas(&in, later, head&sparseFlag != 0)
	shift := head >> flagBits
	for i, d := range later {
		v += unzigzag(d) << shift
		later[i] = v
	}
	if s.present != nil {
		s.present.spread(s.values)
	}
	return !in.failed
}

// readDeltas reads the rest of a strip.
func (s *strip) readDeltas(in *input, deltas []uint64, sparse bool) {
	switch {
	case len(in.rest) == 0:
		clear(deltas)
	case !sparse:
		s.unpack(in, deltas)
	default:
		changed := in.bitmap(len(deltas))
		if !in.failed {
			s.unpack(in, deltas[:changed.count(len(deltas))])
			changed.spread(deltas)
		}
	}
}

// unpack reads the output of appendDeltas.
func (s *strip) unpack(in *input, deltas []uint64) {
	width := uint(in.byte())
	packed := in.bitmap(len(deltas) * int(width))
	if in.failed || width > maxWidth {
		in.fail()
		return
	}
	s.padded = append(s.padded[:0], packed...)
	s.padded = binary.LittleEndian.AppendUint64(s.padded, 0)
	padded := s.padded
	mask := uint64(1)<<width - 1
	for i := range deltas {
		bit := uint(i) * width
		deltas[i] = binary.LittleEndian.Uint64(padded[bit/8:bit/8+8]) >> (bit % 8) & mask
	}
	for len(in.rest) > 0 {
		i := in.uvarint()
		if i >= uint64(len(deltas)) {
			in.fail()
			return
		}
		deltas[i] |= in.uvarint() << width
	}
}
