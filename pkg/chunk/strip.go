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

// isPartial reports whether an encoded strip has values in only some rows.
func isPartial(strip []byte) bool { return len(strip) > 0 && strip[0]&partialFlag != 0 }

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
	accumulate(later, v, head>>flagBits)
	if s.present != nil {
		s.present.spread(s.values)
	}
	return !in.failed
}

// accumulate replaces each delta by its value. v is the value before the first.
func accumulate(deltas []uint64, v uint64, shift byte) {
	factor := uint64(1) << shift
	for i, d := range deltas {
		v += unzigzag(d) * factor
		deltas[i] = v
	}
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
	unpackBits(deltas, s.padded, width)
	for len(in.rest) > 0 {
		i := in.uvarint()
		if i >= uint64(len(deltas)) {
			in.fail()
			return
		}
		deltas[i] |= in.uvarint() << width
	}
}

// unpackBits reads a number of width bits for each delta. packed must have eight spare bytes.
//
// A load yields at least maxWidth bits, so narrow deltas are read four or two at a time.
func unpackBits(deltas []uint64, packed []byte, width uint) {
	width %= 64 // The compiler then omits the checks of the shifts.
	mask := uint64(1)<<width - 1
	load := func(bit uint) uint64 { return binary.LittleEndian.Uint64(packed[bit/8:bit/8+8]) >> (bit % 8) }
	var bit uint
	for ; 4*width <= maxWidth && len(deltas) >= 4; deltas = deltas[4:] {
		word := load(bit)
		deltas[0] = word & mask
		word >>= width
		deltas[1] = word & mask
		word >>= width
		deltas[2] = word & mask
		deltas[3] = word >> width & mask
		bit += 4 * width
	}
	for ; 2*width <= maxWidth && len(deltas) >= 2; deltas = deltas[2:] {
		word := load(bit)
		deltas[0] = word & mask
		deltas[1] = word >> width & mask
		bit += 2 * width
	}
	for i := range deltas {
		deltas[i] = load(bit) & mask
		bit += width
	}
}
