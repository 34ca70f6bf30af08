package promql

import (
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
)

const (
	// maxCacheBytes bounds the cache if memory is plentiful. One entry may have 1/entryPart.
	maxCacheBytes, entryPart = 32 << 20, 4
	// valueBytes is the size of a value, and entryBytes that of a map's entry for a group.
	valueBytes, entryBytes = 8, 224
	// spanRetention is how long an entry keeps its longest range while only shorter ones are
	// queried. Dashboards refresh at least every 15 minutes.
	spanRetention = 20 * time.Minute
)

// A resultCache holds the aggregations that nodes have computed. Dashboards repeat the same query
// with a later end, so only the new steps have to be computed. It is safe for concurrent use.
type resultCache struct {
	limit int64 // in bytes

	mu      sync.Mutex
	entries map[string]*cacheEntry
	bytes   int64
}

func newResultCache(limit int64) *resultCache {
	return &resultCache{limit: min(limit, maxCacheBytes), entries: map[string]*cacheEntry{}}
}

// A cacheEntry holds the values of the steps from start to end, in Unix milliseconds. The values
// are immutable.
type cacheEntry struct {
	start, end, step int64
	groups           groupValues
	used             time.Time
	// span is the longest range of recent queries, in milliseconds. spanAt is when it was queried.
	span   int64
	spanAt time.Time
}

// extend returns k with the older cached steps prepended, as far back as the longest recent query
// needs them. Panels for an hour and for a day may send the same query in turn.
func (k *cacheEntry) extend(cached *cacheEntry) *cacheEntry {
	if cached == nil || cached.span <= k.span || k.used.Sub(cached.spanAt) > spanRetention || k.start < cached.start || k.start > cached.end+k.step {
		return k
	}
	both := *k
	both.span, both.spanAt = cached.span, cached.spanAt
	both.start = max(cached.start, k.start-(k.start-(k.end-cached.span))/k.step*k.step)
	both.groups = make(groupValues, len(k.groups))
	before := int((k.start - both.start) / k.step)
	steps := before + int((k.end-k.start)/k.step) + 1
	put := func(from *cacheEntry, at, n int) {
		for key, values := range from.between(both.start+int64(at)*k.step, n) {
			if both.groups[key] == nil {
				both.groups[key] = eval.NoValues(steps)
			}
			copy(both.groups[key][at:], values)
		}
	}
	put(cached, 0, before)
	put(k, before, steps-before)
	return &both
}

// between yields the values of each group at the given steps. It skips groups without a value
// there, because most pods of a day have ended.
func (k *cacheEntry) between(start int64, steps int) iter.Seq2[labels.Labels, []float64] {
	from := int((start - k.start) / k.step)
	return func(yield func(labels.Labels, []float64) bool) {
		for key, values := range k.groups {
			values = values[from : from+steps]
			if eval.HasValue(values) && !yield(key, values) {
				return
			}
		}
	}
}

// size returns the memory of the entry, in bytes.
func (k *cacheEntry) size() int64 {
	n := 4 * entryBytes // the entry, its key and its empty map
	for key, values := range k.groups {
		n += entryBytes + int(key.ByteSize()) + cap(values)*valueBytes
	}
	return int64(n)
}

// get returns the entry for a key if it contains the step at start, and otherwise nil.
func (r *resultCache) get(key string, start int64) *cacheEntry {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.entries[key]
	if k == nil || start < k.start || start > k.end {
		return nil
	}
	k.used = time.Now()
	return k
}

// put stores an entry, and evicts the least recently used ones to make room.
func (r *resultCache) put(key string, k *cacheEntry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	cached := r.entries[key]
	if cached != nil && k.end < cached.end && k.span <= cached.span && k.used.Sub(cached.used) < spanRetention {
		return // A query for an older range must not replace a newer entry.
	}
	if both := k.extend(cached); both.size() <= r.limit/entryPart {
		k = both
	}
	size := k.size()
	if len(k.groups) == 0 || size > r.limit/entryPart {
		return
	}
	if cached != nil {
		r.bytes -= cached.size()
		delete(r.entries, key)
	}
	for r.bytes+size > r.limit {
		oldest := slices.MinFunc(slices.Collect(maps.Keys(r.entries)), func(a, b string) int { return r.entries[a].used.Compare(r.entries[b].used) })
		r.bytes -= r.entries[oldest].size()
		delete(r.entries, oldest)
	}
	r.entries[key] = k
	r.bytes += size
}
