package index

// An Overflow holds those ended pods of a node for which [Pods] has no room. Its size is fixed, so it may
// also match other pods. The zero Overflow is empty.
type Overflow struct {
	current, previous filter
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
	f := make(filter, minFilterBytes)
	copy(f, o.current)
	for _, c := range changes {
		f.add(c.Namespace, c.Pod)
	}
	o.current, o.last = f, slot
	return o
}

// has reports whether the pod or namespace of a key may have samples at or after from.
func (o *Overflow) has(k key, from int64) bool {
	return o.last > from && (o.current.has(k) || o.previous.has(k))
}
