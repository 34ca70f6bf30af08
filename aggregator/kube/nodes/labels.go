package nodes

import (
	"cmp"
	"maps"
	"slices"
)

// Labels is an immutable snapshot of a node's labels. The zero value is empty. It implements
// k8s.io/apimachinery/pkg/labels.Labels.
type Labels struct {
	of []label // sorted by key
}

// Has reports whether the label exists.
func (l Labels) Has(key string) bool {
	_, ok := l.Lookup(key)
	return ok
}

// Get returns the label's value, or "" if it does not exist.
func (l Labels) Get(key string) string {
	value, _ := l.Lookup(key)
	return value
}

// Lookup returns the label's value and whether it exists.
func (l Labels) Lookup(key string) (string, bool) {
	i, ok := slices.BinarySearchFunc(l.of, key, func(l label, key string) int { return cmp.Compare(l.key.Value(), key) })
	if !ok {
		return "", false
	}
	return l.of[i].value.Value(), true
}

// All yields the labels in key order.
func (l Labels) All(yield func(key, value string) bool) {
	for _, l := range l.of {
		if !yield(l.key.Value(), l.value.Value()) {
			return
		}
	}
}

// Map returns the labels in a new map, which takes 2 KB for 24 labels.
func (l Labels) Map() map[string]string { return maps.Collect(l.All) }
