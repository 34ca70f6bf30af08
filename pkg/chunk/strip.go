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

// A stripDecoder decodes strips, and reuses its memory.
type stripDecoder struct {
	distinct []uint64
	padded   []byte
}

// decode reads a strip that is not empty into values, which has an element for each row. An absent value is 0. present is
// nil if all rows have a value.
func (s *stripDecoder) decode(values []uint64, strip []byte) (present bitmap, valid bool) {
	in := input{all: strip}
	head := in.byte()
	n := len(values)
	if head&partialFlag != 0 {
		present = in.bitmap(len(values))
		if in.failed {
			return nil, false
		}
		n = present.count(len(values))
	}
	if n == 0 {
		return nil, false
	}
	values[0] = in.uvarint()
	switch shift := head >> flagBits; {
	case !in.more():
		for i := range values[:n] {
			values[i] = values[0]
		}
	case head&sparseFlag == 0:
		s.readDeltas(&in, values[:n], shift)
	default:
		s.readSparseDeltas(&in, values[:n], shift)
	}
	if present != nil {
		present.spread(values)
	}
	return present, !in.failed
}

// readDeltas sets the values after the first.
func (s *stripDecoder) readDeltas(in *input, values []uint64, shift byte) {
	v, later := values[0], values[1:]
	s.unpack(in, later)
	factor := uint64(1) << shift
	for i, delta := range later {
		v += unzigzag(delta) * factor
		later[i] = v
	}
}

// readSparseDeltas is like readDeltas for a strip that omits the deltas of 0.
func (s *stripDecoder) readSparseDeltas(in *input, values []uint64, shift byte) {
	later := values[1:]
	changed := in.bitmap(len(later))
	if in.failed {
		return
	}
	n := 1 + changed.count(len(later))
	if cap(s.distinct) < n {
		s.distinct = make([]uint64, len(values))
	}
	distinct := s.distinct[:n]
	distinct[0] = values[0]
	s.readDeltas(in, distinct, shift)
	changed.repeat(later, distinct)
}

// unpack reads the output of appendDeltas.
func (s *stripDecoder) unpack(in *input, deltas []uint64) {
	width := uint(in.byte())
	packed := in.bitmap(len(deltas) * int(width))
	if in.failed || width > maxWidth {
		in.fail()
		return
	}
	const spareBytes = 8
	if len(s.padded) < len(packed)+spareBytes {
		s.padded = make([]byte, 2*len(packed)+spareBytes)
	}
	copy(s.padded, packed)
	unpackBits(deltas, s.padded, width)
	for in.more() {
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
