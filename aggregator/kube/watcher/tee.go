package watcher

import "errors"

// A Pair holds the items of one object for two stores.
type Pair[A, B any] struct {
	first  A
	second B
}

// A Tee is a [Store] that passes each object to two stores, in order, so that one watch serves both.
// A panic of the first store does not keep an event from the second.
type Tee[O, A, B any] struct {
	First  Store[O, A]
	Second Store[O, B]
}

// Convert implements [Store].
func (t Tee[O, A, B]) Convert(o *O) (Pair[A, B], error) {
	a, errA := t.First.Convert(o)
	b, errB := t.Second.Convert(o)
	return Pair[A, B]{a, b}, errors.Join(errA, errB)
}

// Set implements [Store].
func (t Tee[O, A, B]) Set(p Pair[A, B]) {
	defer t.Second.Set(p.second)
	t.First.Set(p.first)
}

// Delete implements [Store].
func (t Tee[O, A, B]) Delete(p Pair[A, B]) {
	defer t.Second.Delete(p.second)
	t.First.Delete(p.first)
}

// Replace implements [Store].
func (t Tee[O, A, B]) Replace(list []Pair[A, B]) {
	first, second := make([]A, len(list)), make([]B, len(list))
	for i, p := range list {
		first[i], second[i] = p.first, p.second
	}
	t.First.Replace(first)
	t.Second.Replace(second)
}
