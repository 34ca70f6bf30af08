package peer

import (
	"container/list"
	"crypto/sha256"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	// cacheBytes limits the cache to a sixteenth of the manifests' memory limit. maxCachedBytes limits one
	// result, and allows a graph of 2000 steps for each container of a full node.
	cacheBytes, maxCachedBytes = 8 << 20, 2 << 20
	// entryBytes is the memory of an entry without its frames.
	entryBytes = 512
	// cacheLifetime is how long a result is cached. An idle agent then returns the memory.
	cacheLifetime = time.Hour
)

// A cacheKey is the hash of an operation and of the description of its input.
type cacheKey [sha256.Size]byte

// A cachedResult is the complete result of an operation.
type cachedResult struct {
	frames *wire.Recording
	known  bool
}

// A cache holds the most recently used results. It is safe for concurrent use.
type cache struct {
	mu      sync.Mutex
	entries map[cacheKey]*cacheEntry
	order   list.List // of *cacheEntry, least recently used first
	bytes   int
}

type cacheEntry struct {
	cachedResult
	key    cacheKey
	place  *list.Element
	expiry *time.Timer
}

func (e *cacheEntry) size() int { return entryBytes + e.frames.Size() }

// newCache returns nil unless the retention is long. A node reads a day within a second.
func newCache(retention time.Duration) *cache {
	if !query.IsLongRetention(retention) {
		return nil
	}
	return &cache{entries: map[cacheKey]*cacheEntry{}}
}

func (c *cache) get(key cacheKey) (_ cachedResult, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[key]
	if e == nil {
		return cachedResult{}, false
	}
	c.order.MoveToBack(e.place)
	return e.cachedResult, true
}

// put stores a result, and evicts the least recently used ones to make room.
func (c *cache) put(key cacheKey, r cachedResult) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(key)
	e := &cacheEntry{cachedResult: r, key: key}
	e.place = c.order.PushBack(e)
	e.expiry = time.AfterFunc(cacheLifetime, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.remove(key)
	})
	c.entries[key] = e
	c.bytes += e.size()
	for c.bytes > cacheBytes {
		c.remove(c.order.Front().Value.(*cacheEntry).key)
	}
}

// remove removes the entry of a key, if there is one. c.mu must be held.
func (c *cache) remove(key cacheKey) {
	e := c.entries[key]
	if e == nil {
		return
	}
	e.expiry.Stop()
	c.order.Remove(e.place)
	delete(c.entries, key)
	c.bytes -= e.size()
}
