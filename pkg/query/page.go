package query

import (
	"cmp"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Key is the place of a node or pod in a list that is sorted by name. A node has no namespace. The zero Key
// precedes all others.
type Key struct{ Namespace, Name string }

// Compare orders keys by namespace and name.
func (k Key) Compare(other Key) int {
	return cmp.Or(strings.Compare(k.Namespace, other.Namespace), strings.Compare(k.Name, other.Name))
}

// Key returns the node or pod that a part belongs to.
func (p *Part) Key() Key {
	if p.Chunk.Pod == (model.PodRef{}) {
		return Key{Name: p.Node}
	}
	return Key{Namespace: p.Chunk.Pod.Namespace, Name: p.Chunk.Pod.Name}
}

// A Page is the part of a list that a caller needs next. A source may use it to query fewer nodes, and reports that
// in [Result.Rest]. Any other nodes or pods of the result may then be incomplete, and the caller must ignore them.
type Page struct {
	// After precedes the page. It is zero for the first one.
	After Key
	// Size is the number of nodes or pods, at least 1. It includes any that turn out to have no samples.
	Size int
	// Match reports whether a node or pod belongs to the list.
	Match func(Key) bool
}

// A Rest describes the part of a list that follows a [Page]. It is zero if the result reaches the end of the list.
type Rest struct {
	// After is the last key for which the result is complete.
	After Key
	// Count estimates the number of nodes or pods that follow.
	Count int
}

// Has reports whether a key lies beyond the result.
func (r Rest) Has(k Key) bool { return r.Count > 0 && k.Compare(r.After) > 0 }
