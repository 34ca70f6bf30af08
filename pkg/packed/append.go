// Package packed has the elements of the binary records that nodes return: numbers as varints, and texts after their length.
package packed

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// AppendBool appends a value for [Decoder.Bool].
func AppendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// AppendCount appends a value for [Decoder.Count] or [Decoder.Len]. It must not be negative.
func AppendCount(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }

// AppendFloat appends a value for [Decoder.Float], without loss. It takes one byte if v equals previous, and few if both are
// small integers.
func AppendFloat(b []byte, v, previous float64) []byte {
	changed := math.Float64bits(v) ^ math.Float64bits(previous)
	return binary.AppendUvarint(b, bits.ReverseBytes64(changed))
}

// AppendText appends a value for [Decoder.Text] or [Decoder.Bytes].
func AppendText[T ~string | []byte](b []byte, text T) []byte {
	return append(AppendCount(b, len(text)), text...)
}
