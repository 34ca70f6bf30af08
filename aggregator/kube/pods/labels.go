package pods

import (
	"hash/maphash"
	"sync"
)

// Labels is an immutable set of pod labels. Pods with equal labels share one *Labels, so a
// result computed for a pointer holds for all pods that have it. A nil *Labels is the empty
// set. *Labels implements k8s.io/apimachinery/pkg/labels.Labels.
type Labels struct{ set map[string]string }

// NewLabels returns Labels that take ownership of set.
func NewLabels(set map[string]string) *Labels { return &Labels{set} }

// Has reports whether the label exists.
func (l *Labels) Has(label string) bool {
	_, ok := l.Map()[label]
	return ok
}

// Get returns the label's value, or "" if it does not exist.
func (l *Labels) Get(label string) string { return l.Map()[label] }

// Lookup returns the label's value and whether it exists.
func (l *Labels) Lookup(label string) (string, bool) {
	value, ok := l.Map()[label]
	return value, ok
}

// Map returns all labels. The caller must not modify the map.
func (l *Labels) Map() map[string]string {
	if l == nil {
		return nil
	}
	return l.set
}

// maxStrings limits the interned strings. The pods of a large cluster share about 10,000
// node names, namespaces, label keys and label values. At 48 bytes a string, a full map
// takes 3 MB.
const maxStrings = 1 << 15

// An interner deduplicates values among pods. The caller of its methods holds mu, except for
// count.
type interner struct {
	hash func(set map[string]string) uint64

	mu   sync.Mutex
	sets pool[Labels]
	// strings is cleared when it reaches maxStrings. Pods keep the strings they have, and
	// interning starts again.
	strings map[string]string
}

func newInterner() *interner {
	seed := maphash.MakeSeed()
	return &interner{
		hash: func(set map[string]string) (sum uint64) {
			for key, value := range set { // in any order
				sum += maphash.Comparable(seed, [2]string{key, value})
			}
			return sum
		},
		sets: newPool[Labels](), strings: map[string]string{},
	}
}

// labels returns the shared Labels that equal set. It does not retain set.
func (i *interner) labels(set map[string]string) *Labels {
	if len(set) == 0 {
		return nil
	}
	l := NewLabels(set)
	if known := i.sets.share(i.hash(set), l); known != l {
		return known
	}
	l.set = make(map[string]string, len(set))
	for key, value := range set {
		l.set[i.shared(key)] = i.shared(value)
	}
	return l
}

// count returns the number of sets that were in use at the last garbage collection.
func (i *interner) count() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.sets.prune()
	return len(i.sets.byHash)
}

// shared returns the interned copy of s.
func (i *interner) shared(s string) string {
	if known, ok := i.strings[s]; ok {
		return known
	}
	if len(i.strings) >= maxStrings {
		clear(i.strings)
	}
	i.strings[s] = s
	return s
}
