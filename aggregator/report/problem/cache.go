package problem

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/search"
)

// maxEntries limits the results in a cache. Further scopes are served without it.
const maxEntries = 128

// A cache holds the last result for each scope. The zero cache is empty.
type cache[T any] struct {
	mu      sync.Mutex
	entries map[string]*entry[T]
}

type entry[T any] struct {
	expires time.Time
	done    chan struct{}
	// value and valid are set before done is closed.
	value T
	valid bool
}

// get returns a recent result for the key, or else that of fetch. Concurrent calls share one fetch, and
// fail with [search.ErrLate] at their deadline. A result that fetch rejects, or that ctx has cut short, is not shared.
func (c *cache[T]) get(ctx context.Context, key string, maxAge time.Duration, deadline time.Time, fetch func() (_ T, keep bool)) (none T, _ error) {
	for {
		e, found := c.lookup(key, maxAge)
		if !found {
			defer c.finish(key, e)
			e.value, e.valid = fetch()
			e.valid = e.valid && ctx.Err() == nil
			return e.value, ctx.Err()
		}
		select {
		case <-ctx.Done():
			return none, ctx.Err()
		case <-time.After(max(time.Until(deadline), time.Millisecond)):
			return none, search.ErrLate
		case <-e.done:
			if e.valid {
				return e.value, nil
			}
		}
	}
}

// lookup returns the entry of a key, or a new one that the caller must finish.
func (c *cache[T]) lookup(key string, maxAge time.Duration) (e *entry[T], found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.entries, func(_ string, e *entry[T]) bool { return !time.Now().Before(e.expires) })
	e = c.entries[key]
	if e != nil {
		return e, true
	}
	if c.entries == nil {
		c.entries = map[string]*entry[T]{}
	}
	e = &entry[T]{expires: time.Now().Add(maxAge), done: make(chan struct{})}
	if len(c.entries) < maxEntries {
		c.entries[key] = e
	}
	return e, false
}

func (c *cache[T]) finish(key string, e *entry[T]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !e.valid && c.entries[key] == e {
		delete(c.entries, key)
	}
	close(e.done)
}
