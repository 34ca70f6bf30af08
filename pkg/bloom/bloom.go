// Package bloom implements a Bloom filter of strings.
package bloom

import "hash/fnv"

// bitsPerKey is the number of bits that a key sets. With a byte for each key, 2 % of the others are false positives.
const bitsPerKey = 4

// A Filter is a set that may also report keys that were not added. One without bytes is empty, and must not be added to.
type Filter []byte

// A Key is the hash of a string.
type Key uint64

// KeyOf returns the key of a string.
func KeyOf(s string) Key {
	h := fnv.New64a()
	_, _ = h.Write([]byte(s)) // never fails
	sum := h.Sum64()
	return Key((sum ^ sum>>32) * 0x9e3779b97f4a7c15) // FNV mixes the last bytes poorly.
}

// bit returns the position of a key's bit number i.
func (f Filter) bit(k Key, i uint32) uint64 {
	hash := uint32(k>>32) + i*uint32(k)
	return uint64(hash) * uint64(8*len(f)) >> 32
}

// Add adds a key.
func (f Filter) Add(k Key) {
	for i := range uint32(bitsPerKey) {
		bit := f.bit(k, i)
		f[bit/8] |= 1 << (bit % 8)
	}
}

// Has reports whether a key may have been added.
func (f Filter) Has(k Key) bool {
	for i := range uint32(bitsPerKey) {
		if bit := f.bit(k, i); len(f) == 0 || f[bit/8]&(1<<(bit%8)) == 0 {
			return false
		}
	}
	return true
}
