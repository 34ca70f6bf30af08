package promql

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"
)

// appendTime writes seconds, with three digits behind the point if they are not whole.
func appendTime(b []byte, t int64) []byte {
	if t < 0 {
		b = append(b, '-')
		t = -t
	}
	b = strconv.AppendInt(b, t/1000, 10)
	if ms := t % 1000; ms != 0 {
		b = append(b, '.', byte('0'+ms/100), byte('0'+ms/10%10), byte('0'+ms%10))
	}
	return b
}

// appendFloat writes a value as Prometheus does: with an exponent only if it is very
// large or small.
func appendFloat(b []byte, v float64) []byte {
	format := byte('f')
	if abs := math.Abs(v); abs != 0 && (abs < 1e-6 || abs >= 1e21) {
		format = 'e'
	}
	return strconv.AppendFloat(b, v, format, -1, 64)
}

// appendEstimate writes a value with eleven digits or twelve, as nodes send nine of an estimate.
// A namespace's pods have a million values, and strconv takes five times as long to find and
// write all digits.
func appendEstimate(b []byte, v float64) []byte {
	if abs := math.Abs(v); !(1e-5 <= abs && abs < 1e10) {
		return appendFloat(b, v)
	}
	if v < 0 {
		b, v = append(b, '-'), -v
	}
	exponent := int(math.Float64bits(v)>>52) - 1022 // v is less than 2^exponent
	places := 11 - exponent*1233>>12                // 1233 / 2^12 is the logarithm of 2
	one := tens[places]
	whole := int64(v)
	rest := int64((v-float64(whole))*float64(one) + 0.5)
	if rest == one {
		whole, rest = whole+1, 0
	}
	if whole < 10 {
		b = append(b, '0'+byte(whole))
	} else {
		b = strconv.AppendInt(b, whole, 10)
	}
	if rest == 0 {
		return b
	}
	fraction := uint64(rest * tens[16-places])
	first, last := digits(fraction/1e8), digits(fraction%1e8)
	const zeros = 0x3030303030303030 // "00000000"
	b = append(b, '.')
	if last == 0 {
		last = first
	} else {
		b = binary.LittleEndian.AppendUint64(b, first|zeros)
	}
	b = binary.LittleEndian.AppendUint64(b, last|zeros)
	return b[:len(b)-bits.LeadingZeros64(last)/8]
}

// digits returns the eight decimal digits of n, one in each byte, the first in the lowest. It
// splits n into two groups of four digits, all groups at once into pairs, and these into digits.
func digits(n uint64) uint64 {
	n = n/1e4 | n%1e4<<32
	high := n * 10486 >> 20 & 0x0000007f0000007f // each divided by 100
	n = high | (n-100*high)<<16
	high = n * 103 >> 10 & 0x000f000f000f000f // by 10
	return high | (n-10*high)<<8
}

// tens are the powers of ten.
var tens = [...]int64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16}
