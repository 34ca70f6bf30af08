package usage

import (
	"encoding/binary"
	"errors"
	"math"
	"math/bits"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

// digits is the number of significant bits after the leading one. Values that
// differ by less than 1/64 may share a bucket.
const digits = 6

// buckets is the number of buckets that cover all uint64 values.
const buckets = (64 - digits + 1) << digits

// A Distribution is a histogram with logarithmic buckets. The zero Distribution
// is empty and ready to use.
type Distribution struct {
	// Highest is the highest value.
	Highest uint64
	// counts[i] is the number of values in bucket first+i. Counts saturate.
	counts []uint32
	first  int
}

// bucketOf returns the bucket of a value. Each value below 128 has its own
// bucket.
func bucketOf(v uint64) int {
	shift := max(0, bits.Len64(v)-digits-1)
	return shift<<digits + int(v>>shift)
}

// top returns the highest value of a bucket.
func top(bucket int) uint64 {
	shift := max(0, bucket>>digits-1)
	return (uint64(bucket-shift<<digits)+1)<<shift - 1
}

// Add adds a value.
func (d *Distribution) Add(v uint64) { d.AddTimes(v, 1) }

// AddTimes adds a value n times.
func (d *Distribution) AddTimes(v uint64, n uint32) {
	if n == 0 {
		return
	}
	b := bucketOf(v)
	d.span(b, b+1)
	d.count(b, n)
	d.Highest = max(d.Highest, v)
}

// AddAll adds each of some values n times.
func (d *Distribution) AddAll(values []uint64, n uint32) {
	if n == 0 || len(values) == 0 {
		return
	}
	low, high := chunk.Extremes(values)
	d.Highest = max(d.Highest, high)
	first, last := bucketOf(low), bucketOf(high)
	d.span(first, last+1)
	if first == last { // Memory is often that steady.
		d.count(first, uint32(min(uint64(n)*uint64(len(values)), math.MaxUint32)))
		return
	}
	for _, v := range values {
		d.count(bucketOf(v), n)
	}
}

// Repeat multiplies the count of each value by n, which must not be 0.
func (d *Distribution) Repeat(n uint32) {
	for i, c := range d.counts {
		d.counts[i] = uint32(min(uint64(c)*uint64(n), math.MaxUint32))
	}
}

// Merge adds all values of another distribution.
func (d *Distribution) Merge(o *Distribution) {
	d.span(o.first, o.first+len(o.counts))
	for i, n := range o.counts {
		d.count(o.first+i, n)
	}
	d.Highest = max(d.Highest, o.Highest)
}

func (d *Distribution) count(bucket int, n uint32) {
	c := &d.counts[bucket-d.first]
	*c += min(n, math.MaxUint32-*c)
}

// span extends counts to cover the buckets [from, to).
func (d *Distribution) span(from, to int) {
	switch {
	case from == to:
		return
	case len(d.counts) == 0:
		d.first = from
	case from < d.first:
		grown := make([]uint32, d.first-from+len(d.counts))
		copy(grown[d.first-from:], d.counts)
		d.first, d.counts = from, grown
	}
	if more := to - d.first - len(d.counts); more > 0 {
		d.counts = append(d.counts, make([]uint32, more)...)
	}
}

// Len returns the number of values.
func (d *Distribution) Len() uint64 {
	var n uint64
	for _, c := range d.counts {
		n += uint64(c)
	}
	return n
}

// Quantile returns an upper bound for the given share of the values. The exact
// quantile is at most 1/64 lower. The distribution must not be empty.
func (d *Distribution) Quantile(share float64) uint64 {
	rank := max(1, uint64(math.Ceil(share*float64(d.Len()))))
	for i, c := range d.counts {
		if rank <= uint64(c) {
			return min(d.Highest, top(d.first+i))
		}
		rank -= uint64(c)
	}
	return d.Highest
}

// append appends the encoded distribution: the highest value, the number of
// non-empty buckets, and for each of them its distance from the previous one
// and its count.
func (d *Distribution) append(b []byte) []byte {
	used := 0
	for _, c := range d.counts {
		if c > 0 {
			used++
		}
	}
	b = binary.AppendUvarint(binary.AppendUvarint(b, d.Highest), uint64(used))
	before := 0
	for i, c := range d.counts {
		if c > 0 {
			b = binary.AppendUvarint(b, uint64(d.first+i-before))
			b = binary.AppendUvarint(b, uint64(c))
			before = d.first + i
		}
	}
	return b
}

var errCorrupt = errors.New("corrupt usage summary")

// read decodes the output of append into d and returns the remaining bytes.
func (d *Distribution) read(b []byte) (rest []byte, err error) {
	d.counts, d.first = d.counts[:0], 0
	if d.Highest, b, err = readUvarint(b, math.MaxUint64); err != nil {
		return nil, err
	}
	used, b, err := readUvarint(b, buckets)
	bucket := uint64(0)
	for range used {
		var gap, n uint64
		if err == nil {
			gap, b, err = readUvarint(b, buckets-1-bucket)
		}
		if err == nil {
			n, b, err = readUvarint(b, math.MaxUint32)
		}
		if err != nil {
			return nil, err
		}
		bucket += gap
		d.span(int(bucket), max(int(bucket), bucketOf(d.Highest))+1) // The first call allocates all buckets.
		d.count(int(bucket), uint32(n))
	}
	return b, err
}

// readUvarint decodes a number that must not exceed limit.
func readUvarint(b []byte, limit uint64) (n uint64, rest []byte, err error) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n > limit {
		return 0, nil, errCorrupt
	}
	return n, b[size:], nil
}
