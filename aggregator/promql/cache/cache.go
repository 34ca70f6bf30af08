// Package cache keeps the aggregations that nodes have computed for range queries.
package cache

import (
	"cmp"
	"container/list"
	"iter"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const (
	// maxBytes bounds the cache if memory is plentiful. One entry may have 1/entryPart.
	maxBytes, entryPart = 32 << 20, 4
	// spanRetention is how long an entry keeps its longest range while only shorter ones are
	// queried. Dashboards refresh at least every 15 minutes.
	spanRetention = 20 * time.Minute
)

// A Cache holds the aggregations that nodes have computed. Dashboards repeat the same query
// with a later end, so only the new steps have to be computed. It is safe for concurrent use.
type Cache struct {
	limit int64 // in bytes

	mu      sync.Mutex
	entries map[string]*Entry
	keys    list.List // of the entries, least recently used first
	bytes   int64
}

// New returns a cache of at most limit bytes.
func New(limit int64) *Cache {
	return &Cache{limit: min(limit, maxBytes), entries: map[string]*Entry{}}
}

// Groups holds the value of each group at each step; see [eval.IsAbsent].
type Groups map[labels.Labels][]float64

// An Entry holds the values of the steps from Start to End, in Unix milliseconds. The values
// are immutable.
type Entry struct {
	Start, End, Step int64
	Groups           Groups
	// Holes has the data that the steps lack.
	Holes coverage.Holes
	Used  time.Time
	// Span is the longest range of recent queries, in milliseconds. SpanAt is when it was queried.
	Span   int64
	SpanAt time.Time
	// Expires is when the steps must be computed again. It is zero if they are final.
	Expires time.Time

	place *list.Element // in Cache.keys
}

// extend returns e with the older cached steps prepended, as far back as the longest recent query
// needs them. Panels for an hour and for a day may send the same query in turn.
func (e *Entry) extend(cached *Entry) *Entry {
	if cached == nil || cached.Span <= e.Span || e.Used.Sub(cached.SpanAt) > spanRetention || e.Start < cached.Start || e.Start > cached.End {
		return e
	}
	both := *e
	both.Span, both.SpanAt = cached.Span, cached.SpanAt
	both.Expires = cmp.Or(cached.Expires, e.Expires)
	both.Holes = cached.Holes.Union(e.Holes)
	both.Start = max(cached.Start, e.Start-(e.Start-(e.End-cached.Span))/e.Step*e.Step)
	both.Groups = make(Groups, len(e.Groups))
	before := int((e.Start - both.Start) / e.Step)
	steps := before + int((e.End-e.Start)/e.Step) + 1
	put := func(from *Entry, at, n int) {
		for key, values := range from.Between(both.Start+int64(at)*e.Step, n) {
			if both.Groups[key] == nil {
				both.Groups[key] = eval.NoValues(steps)
			}
			copy(both.Groups[key][at:], values)
		}
	}
	put(cached, 0, before)
	put(e, before, steps-before)
	return &both
}

// Between yields the values of each group at the given steps. It skips groups without a value
// there, because most pods of a day have ended.
func (e *Entry) Between(start int64, steps int) iter.Seq2[labels.Labels, []float64] {
	from := int((start - e.Start) / e.Step)
	return func(yield func(labels.Labels, []float64) bool) {
		for key, values := range e.Groups {
			values = values[from : from+steps]
			if eval.HasValue(values) && !yield(key, values) {
				return
			}
		}
	}
}

// Size returns the memory of the entry, in bytes.
func (e *Entry) Size() int64 {
	n := 4 * seriesset.EntryBytes // the entry, its key and its empty map
	for key, values := range e.Groups {
		n += seriesset.EntryBytes + int(key.ByteSize()) + cap(values)*seriesset.ValueBytes
	}
	return int64(n) + e.Holes.Bytes()
}

// Get returns the entry for a key if it contains the step at start, and otherwise nil.
func (c *Cache) Get(key string, start int64) *Entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[key]
	if e != nil && !e.Expires.IsZero() && time.Now().After(e.Expires) {
		c.remove(key)
		return nil
	}
	if e == nil || start < e.Start || start > e.End {
		return nil
	}
	e.Used = time.Now()
	c.keys.MoveToBack(e.place)
	return e
}

// Put stores an entry, and evicts the least recently used ones to make room.
func (c *Cache) Put(key string, e *Entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cached := c.entries[key]
	if cached != nil && e.End < cached.End && e.Span <= cached.Span && e.Used.Sub(cached.Used) < spanRetention {
		return // A query for an older range must not replace a newer entry.
	}
	if both := e.extend(cached); both.Size() <= c.limit/entryPart {
		e = both
	}
	size := e.Size()
	if size > c.limit/entryPart {
		return
	}
	if cached != nil {
		c.remove(key)
	}
	for c.bytes+size > c.limit {
		c.remove(c.keys.Front().Value.(string))
	}
	e.place = c.keys.PushBack(key)
	c.entries[key] = e
	c.bytes += size
}

// Delete removes the entry of a key, if there is one.
func (c *Cache) Delete(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries[key] != nil {
		c.remove(key)
	}
}

// remove removes an existing entry. c.mu must be held.
func (c *Cache) remove(key string) {
	e := c.entries[key]
	delete(c.entries, key)
	c.keys.Remove(e.place)
	c.bytes -= e.Size()
}
