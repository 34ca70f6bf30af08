package packed

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// A Decoder reads an untrusted record, and does not panic on any input. After a failure, it is empty and returns zeros.
type Decoder struct {
	rest   []byte
	failed bool
}

// NewDecoder returns a decoder of a record.
func NewDecoder(record []byte) Decoder { return Decoder{rest: record} }

// Fail marks the record as malformed.
func (d *Decoder) Fail() { *d = Decoder{failed: true} }

// Failed reports whether a value was malformed or missing.
func (d *Decoder) Failed() bool { return d.failed }

// More reports whether unread bytes remain.
func (d *Decoder) More() bool { return len(d.rest) > 0 }

// Uint reads an unsigned varint, which must not exceed limit.
func (d *Decoder) Uint(limit uint64) uint64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 || n > limit {
		d.Fail()
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

// Int reads a signed varint.
func (d *Decoder) Int() int64 {
	zigzag := d.Uint(math.MaxUint64)
	return int64(zigzag>>1 ^ -(zigzag & 1))
}

// Bool reads a boolean.
func (d *Decoder) Bool() bool { return d.Uint(1) == 1 }

// Count reads a number that fits any int, and is not negative.
func (d *Decoder) Count() int { return int(d.Uint(math.MaxInt32)) }

// Len reads the length of a list, each of whose elements takes at least minSize bytes. It fails unless that many bytes
// follow, so the caller may allocate the list.
func (d *Decoder) Len(minSize int) int {
	n := d.Count()
	if n > len(d.rest)/minSize {
		d.Fail()
		return 0
	}
	return n
}

// Float reads a finite number. previous is as in [AppendFloat].
func (d *Decoder) Float(previous float64) float64 {
	changed := bits.ReverseBytes64(d.Uint(math.MaxUint64))
	v := math.Float64frombits(math.Float64bits(previous) ^ changed)
	if d.failed || math.IsNaN(v) || math.IsInf(v, 0) {
		d.Fail()
		return 0
	}
	return v
}

// Bytes reads a text. The result shares the memory of the record.
func (d *Decoder) Bytes() []byte {
	n := d.Len(1)
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

// Text reads a text, and copies it.
func (d *Decoder) Text() string { return string(d.Bytes()) }
