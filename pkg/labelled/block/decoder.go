package block

import "encoding/binary"

// A decoder reads a part. After a failure, it is empty and returns zero values.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) fail() { d.rest, d.failed = nil, true }

// number reads a number up to limit.
func (d *decoder) number(limit int) int {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 || limit < 0 || n > uint64(limit) {
		d.fail()
		return 0
	}
	d.rest = d.rest[size:]
	return int(n)
}

func (d *decoder) bytes() []byte {
	n := d.number(len(d.rest))
	if n > len(d.rest) {
		d.fail()
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

// numbers appends n numbers up to limit.
func (d *decoder) numbers(dst []int, n, limit int) []int {
	rest := d.rest
	for range n {
		number, size := binary.Uvarint(rest)
		if size <= 0 || limit < 0 || number > uint64(limit) {
			d.fail()
			return dst
		}
		dst = append(dst, int(number))
		rest = rest[size:]
	}
	d.rest = rest
	return dst
}
