// Package bounded provides a cache for values that are used in cycles, such as the expressions of rules or the blocks of a
// long window.
package bounded

import (
	"sync"
	"time"
)

// sweepEvery limits how often a map looks for unused entries.
const sweepEvery = time.Minute

// A Map keeps entries while they are in use, up to a total size. When it is full, it refuses new entries. Evicting the
// least recently used would keep nothing that a cycle needs next. It is safe for concurrent use.
type Map[K comparable, V any] struct {
	maxSize  int
	lifetime time.Duration

	mu      sync.Mutex
	entries map[K]*entry[V]
	size    int
	swept   time.Time
}

type entry[V any] struct {
	value V
	size  int
	used  time.Time
}

// NewMap returns an empty map. maxSize has the unit of the sizes that [Map.Put] receives. An entry expires once it has
// been unused for lifetime.
func NewMap[K comparable, V any](maxSize int, lifetime time.Duration) *Map[K, V] {
	return &Map[K, V]{maxSize: maxSize, lifetime: lifetime, entries: map[K]*entry[V]{}}
}

// Get returns the value of a key, and counts that as a use. It may return a value that has expired.
func (m *Map[K, V]) Get(key K) (value V, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.entries[key]
	if e == nil {
		return value, false
	}
	e.used = time.Now()
	return e.value, true
}

// Put adds or replaces an entry, and reports whether there was room. Otherwise any earlier value remains.
func (m *Map[K, V]) Put(key K, value V, size int) bool {
	m.Expire()
	m.mu.Lock()
	defer m.mu.Unlock()
	total := m.size + size
	if old := m.entries[key]; old != nil {
		total -= old.size
	}
	if total > m.maxSize {
		return false
	}
	m.entries[key] = &entry[V]{value, size, time.Now()}
	m.size = total
	return true
}

// Size returns the total size of the entries.
func (m *Map[K, V]) Size() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.size
}

// Values returns all values, in no particular order. That does not count as a use.
func (m *Map[K, V]) Values() []V {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make([]V, 0, len(m.entries))
	for _, e := range m.entries {
		all = append(all, e.value)
	}
	return all
}

// Expire deletes the expired entries, unless it has done so in the last minute.
// [Map.Put] calls it, so only a map that must shrink without new entries needs further calls.
func (m *Map[K, V]) Expire() {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if now.Sub(m.swept) < sweepEvery {
		return
	}
	m.swept = now
	m.deleteEntries(func(_ K, e *entry[V]) bool { return now.Sub(e.used) > m.lifetime })
}

// DeleteFunc deletes the entries for which del returns true. del must not use the map.
func (m *Map[K, V]) DeleteFunc(del func(K, V) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.deleteEntries(func(key K, e *entry[V]) bool { return del(key, e.value) })
}

func (m *Map[K, V]) deleteEntries(del func(K, *entry[V]) bool) {
	for key, e := range m.entries {
		if del(key, e) {
			m.size -= e.size
			delete(m.entries, key)
		}
	}
}
