package pods

import (
	"maps"
	"reflect"
	"weak"
)

// A pool deduplicates values. It holds them weakly, so an entry lasts while a pod uses it.
type pool[T any] struct {
	byHash  map[uint64]weak.Pointer[T]
	pruneAt int
}

func newPool[T any]() pool[T] {
	return pool[T]{byHash: map[uint64]weak.Pointer[T]{}}
}

// share returns a pooled value that equals v, or else adds and returns v. hash must be derived
// from v. On a collision, the newer value replaces the older.
func (p *pool[T]) share(hash uint64, v *T) *T {
	if known := p.byHash[hash].Value(); known != nil && reflect.DeepEqual(known, v) {
		return known
	}
	if len(p.byHash) >= p.pruneAt {
		p.prune()
	}
	p.byHash[hash] = weak.Make(v)
	return v
}

// prune removes the values that have been garbage collected.
func (p *pool[T]) prune() {
	maps.DeleteFunc(p.byHash, func(_ uint64, v weak.Pointer[T]) bool { return v.Value() == nil })
	p.pruneAt = 2*len(p.byHash) + 1000 // amortizes the cost of pruning
}
