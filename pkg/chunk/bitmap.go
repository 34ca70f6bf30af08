package chunk

import "math/bits"

// A bitmap is a set of indexes, least significant bit first.
type bitmap []byte

func bitmapBytes(n int) int { return (n + 7) / 8 }

// appendBitmap appends the set of those indexes below n for which has returns true.
func appendBitmap(dst []byte, n int, has func(i int) bool) []byte {
	at := len(dst)
	dst = append(dst, make([]byte, bitmapBytes(n))...)
	for i := range n {
		if has(i) {
			dst[at+i/8] |= 1 << (i % 8)
		}
	}
	return dst
}

// bit returns 1 if the set has an index, and otherwise 0.
func (b bitmap) bit(i int) int { return int(b[i>>3] >> (i & 7) & 1) }

// count returns the number of indexes below n.
func (b bitmap) count(n int) (count int) {
	for _, x := range b[:n/8] {
		count += bits.OnesCount8(x)
	}
	if n%8 != 0 {
		count += bits.OnesCount8(b[n/8] << (8 - n%8))
	}
	return count
}

// spread moves the first values to the indexes in the set, in order, and sets the others to 0. It does not
// branch, because the bits are unpredictable.
func (b bitmap) spread(values []uint64) {
	from := b.count(len(values))
	for i := len(values) - 1; i >= 0; i-- {
		bit := b.bit(i)
		from -= bit
		values[i] = values[from] & -uint64(bit)
	}
}

// repeat sets each value to an element of distinct. It begins with the first, and takes the next at each index in the set.
func (b bitmap) repeat(values, distinct []uint64) {
	at := 0
	for _, set := range b {
		eight := values[:min(8, len(values))]
		for i := range eight {
			at += int(set & 1)
			set >>= 1
			eight[i] = distinct[at]
		}
		values = values[len(eight):]
	}
}
