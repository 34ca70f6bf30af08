package eval

import (
	"encoding/binary"
	"math"
)

// Packed values take 32 bits each: the difference between their bits and those of the previous value,
// without the low bits. A value that does not fit is sent in full. Most values of the summary fit, because
// they are whole numbers or rounded rates. Decoding them takes one load and one addition.
const (
	// droppedBits is the number of omitted bits of the 52-bit mantissa. The other 31 give 9 significant
	// digits, and allow a value between half and twice the previous one.
	droppedBits = 21
	droppedMask = 1<<droppedBits - 1

	// absentMark and fullMark are reserved differences. The first is followed by a number of steps without a
	// value, as a uvarint, and the second by a value in 64 bits.
	absentMark, fullMark = math.MinInt32, math.MaxInt32
)

// appendPacked appends the values of all steps. If round is set, it rounds them to 9 significant digits.
func appendPacked(b []byte, values []float64, round bool) []byte {
	var last int64
	for i := 0; i < len(values); {
		first := i
		for i < len(values) && IsAbsent(values[i]) {
			i++
		}
		if i > first {
			b = binary.LittleEndian.AppendUint32(b, -absentMark)
			b = binary.AppendUvarint(b, uint64(i-first))
			continue
		}
		bits := math.Float64bits(values[i])
		if round && !math.IsNaN(values[i]) {
			bits = (bits + droppedMask/2 + 1) &^ droppedMask
		}
		next := int64(bits >> droppedBits)
		if difference := next - last; bits&droppedMask == 0 && absentMark < difference && difference < fullMark {
			b = binary.LittleEndian.AppendUint32(b, uint32(difference))
		} else {
			b = binary.LittleEndian.AppendUint32(b, fullMark)
			b = binary.LittleEndian.AppendUint64(b, bits)
		}
		last = next
		i++
	}
	return b
}

// packed fills values with the output of appendPacked.
func (d *decoder) packed(values []float64) {
	var last uint64
	for {
		n := addDifferences(values, d.b, last)
		if n > 0 {
			last = math.Float64bits(values[n-1]) >> droppedBits
		}
		values, d.b = values[n:], d.b[4*n:]
		if len(values) == 0 {
			return
		}
		mark := d.bytes(4)
		if d.failed {
			return
		}
		if int32(binary.LittleEndian.Uint32(mark)) == absentMark {
			steps := d.number(len(values))
			d.require(steps > 0)
			for i := range steps {
				values[i] = Absent()
			}
			values = values[steps:]
			continue
		}
		full := d.bytes(8)
		if d.failed {
			return
		}
		bits := binary.LittleEndian.Uint64(full)
		values[0] = math.Float64frombits(bits)
		values, last = values[1:], bits>>droppedBits
	}
}

// addDifferences decodes values until either slice ends or b has a mark, and returns their number. last is
// the high bits of the previous value. A merge spends most of its time here.
func addDifferences(values []float64, b []byte, last uint64) int {
	for i := range values {
		if len(b) < 4 {
			return i
		}
		difference := int32(binary.LittleEndian.Uint32(b))
		if difference == absentMark || difference == fullMark {
			return i
		}
		b = b[4:]
		last += uint64(int64(difference))
		values[i] = math.Float64frombits(last << droppedBits)
	}
	return len(values)
}
