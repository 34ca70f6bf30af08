package kubemetrics

import (
	"encoding/binary"
	"errors"
	"math"
	"math/bits"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A record starts with a key, preceded by its length. The key holds the name and the value of each label
// in order, each preceded by its length. Spans or runs follow until the end. All numbers are varints.

var errRecord = errors.New("malformed record of a series")

func appendKey(b []byte, labels state.Labels) []byte {
	for _, l := range labels {
		b = protowire.AppendString(protowire.AppendString(b, l[0]), l[1])
	}
	return b
}

// appendValue appends the bits of v in reverse byte order, which makes small integers short.
func appendValue(b []byte, v float64) []byte {
	return binary.AppendUvarint(b, bits.ReverseBytes64(math.Float64bits(v)))
}

// A reader decodes a record. After an error, it is empty and returns zeros.
type reader struct {
	rest []byte
	err  error
}

func (r *reader) fail() { r.rest, r.err = nil, errRecord }

func (r *reader) number() uint64 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 {
		r.fail()
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

func (r *reader) value() float64 {
	v := math.Float64frombits(bits.ReverseBytes64(r.number()))
	if math.IsNaN(v) {
		r.fail()
	}
	return v
}

func (r *reader) bytes() []byte {
	n := r.number()
	if n > uint64(len(r.rest)) {
		r.fail()
		return nil
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

// labelBytes is the size of one element of [state.Labels].
const labelBytes = 32

// parseKey returns a copy of a key, and its labels, which share the copy's memory.
func parseKey(b []byte) (key string, labels state.Labels, err error) {
	key = string(b)
	r := reader{rest: b}
	next := func() string {
		n := len(r.bytes())
		end := len(key) - len(r.rest)
		return key[end-n : end]
	}
	var buffer [16][2]string // avoids growing the result for most series
	all := buffer[:0]
	for previous := ""; len(r.rest) > 0; {
		name, value := next(), next()
		if name <= previous || value == "" {
			return "", nil, errRecord
		}
		all, previous = append(all, [2]string{name, value}), name
	}
	return key, append(make(state.Labels, 0, len(all)), all...), nil
}
