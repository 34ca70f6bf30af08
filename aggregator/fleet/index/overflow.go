package index

import "hash/fnv"

// filterBits is the size of a filter. With 1000 names, it has 2 % false positives.
const filterBits = 8 << 10

// A filter is a Bloom filter of namespaces and pods.
type filter [filterBits / 8]byte

// A key holds the bits of a name in a filter.
type key [4]uint16

// keyOf returns the key of a pod, or of a namespace if pod is empty.
func keyOf(namespace, pod string) (k key) {
	h := fnv.New64a()
	_, _ = h.Write([]byte(namespace + "/" + pod)) // never fails
	sum := h.Sum64()
	sum = (sum ^ sum>>32) * 0x9e3779b97f4a7c15 // FNV mixes the last bytes poorly.
	for i := range k {
		k[i] = uint16(sum>>(51-13*i)) % filterBits
	}
	return k
}

func (f *filter) add(k key) {
	for _, bit := range k {
		f[bit/8] |= 1 << (bit % 8)
	}
}

func (f *filter) has(k key) bool {
	for _, bit := range k {
		if f == nil || f[bit/8]&(1<<(bit%8)) == 0 {
			return false
		}
	}
	return true
}

// An Overflow holds those ended pods of a node for which [Pods] has no room. Its size is fixed, so it may
// also match other pods. The zero Overflow is empty.
type Overflow struct {
	current, previous *filter
	// began is the slot in which current was started, and last the one in which a pod was last added.
	began, last int64
}

// With returns o with the pods of some changes, which were gone in a slot. It keeps each pod for at least
// keep seconds.
func (o Overflow) With(changes []Change, slot, keep int64) Overflow {
	switch {
	case slot-o.last > keep:
		o = Overflow{began: slot}
	case slot-o.began > keep:
		o.current, o.previous, o.began = nil, o.current, slot
	}
	if len(changes) == 0 {
		return o
	}
	f := new(filter)
	if o.current != nil {
		*f = *o.current
	}
	for _, c := range changes {
		f.add(keyOf(c.Namespace, ""))
		f.add(keyOf(c.Namespace, c.Pod))
	}
	o.current, o.last = f, slot
	return o
}

// has reports whether the pod or namespace of a key may have samples at or after from.
func (o *Overflow) has(k key, from int64) bool {
	return o.last > from && (o.current.has(k) || o.previous.has(k))
}
