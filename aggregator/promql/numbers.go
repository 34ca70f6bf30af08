package promql

import (
	"encoding/binary"
	"math"
	"slices"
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
	if abs := math.Abs(v); !(1e-6 <= abs && abs < 1e10) {
		return appendFloat(b, v)
	}
	if v < 0 {
		b, v = append(b, '-'), -v
	}
	exponent := int(math.Float64bits(v)>>52) - 1022 // v is less than 2^exponent
	whole := exponent*1233>>12 + 1                  // digits before the point; 1233 / 2^12 is the logarithm of 2
	n := uint64(int64(v*tens[12-whole] + 0.5))
	if n < 1e11 {
		n, whole = n*10, whole-1
	}

	b = slices.Grow(b, longestEstimate)
	text := (*[longestEstimate]byte)(b[len(b) : len(b)+longestEstimate])
	*(*[8]byte)(text[:]) = [8]byte{'0', '.', '0', '0', '0', '0', '0', '0'}
	end := max(2-whole, 1) + 12
	digits := text[end-12 : end]
	binary.LittleEndian.PutUint32(digits, fourDigits[n/1e8])
	binary.LittleEndian.PutUint32(digits[4:], fourDigits[n/1e4%1e4])
	binary.LittleEndian.PutUint32(digits[8:], fourDigits[n%1e4])
	if whole > 0 {
		copy(text[:], digits[:whole])
		text[whole] = '.'
	}
	for text[end-1] == '0' {
		end--
	}
	if text[end-1] == '.' {
		end--
	}
	return b[:len(b)+end]
}

const longestEstimate = len("0.00000123456789012")

// tens are the powers of ten.
var tens = [...]float64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17}

// fourDigits are the texts "0000" to "9999", each with its first digit in the lowest byte.
var fourDigits = func() (all [1e4]uint32) {
	for n := range uint32(len(all)) {
		all[n] = 0x30303030 | n/1000 | n/100%10<<8 | n/10%10<<16 | n%10<<24
	}
	return all
}()
