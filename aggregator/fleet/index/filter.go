package index

import "hash/fnv"

const (
	// minFilterBytes is the size of the smallest filter. With 1000 names, it has 2 % false positives.
	minFilterBytes = 1 << 10
	// bitsPerKey is the number of bits that a name sets.
	bitsPerKey = 4
)

// A filter is a Bloom filter of namespaces and pods. A nil filter is empty.
type filter []byte

// A key is the hash of a name.
type key uint64

// keyOf returns the key of a pod, or of a namespace if pod is empty.
func keyOf(namespace, pod string) key {
	h := fnv.New64a()
	_, _ = h.Write([]byte(namespace + "/" + pod)) // never fails
	sum := h.Sum64()
	return key((sum ^ sum>>32) * 0x9e3779b97f4a7c15) // FNV mixes the last bytes poorly.
}

// bit returns the position of a key's bit number i.
func (f filter) bit(k key, i uint32) uint64 {
	hash := uint32(k>>32) + i*uint32(k)
	return uint64(hash) * uint64(8*len(f)) >> 32
}

// add adds a pod and its namespace.
func (f filter) add(namespace, pod string) {
	for _, k := range []key{keyOf(namespace, ""), keyOf(namespace, pod)} {
		for i := range uint32(bitsPerKey) {
			bit := f.bit(k, i)
			f[bit/8] |= 1 << (bit % 8)
		}
	}
}

func (f filter) has(k key) bool {
	for i := range uint32(bitsPerKey) {
		if bit := f.bit(k, i); f == nil || f[bit/8]&(1<<(bit%8)) == 0 {
			return false
		}
	}
	return true
}
