package triage

import (
	"context"
	"maps"
	"sync"
	"time"
)

const (
	// maxAge is how long a result of the agents is used. The kubelet measures volumes once a minute.
	maxAge = time.Minute
	// maxScopes limits the cached results. Further scopes are served without the cache.
	maxScopes = 128
)

// A cache holds the last result of the agents for each scope. The zero cache is empty.
type cache struct {
	mu      sync.Mutex
	entries map[string]*entry
}

type entry struct {
	began time.Time
	done  chan struct{}
	// value and valid are set before done is closed.
	value fetched
	valid bool
}

// get returns a recent result for the key, or else that of fetch. Concurrent calls share one fetch, and
// wait for it until their deadline. A result that fetch rejects, or that ctx has cut short, is not shared.
func (c *cache) get(ctx context.Context, key string, deadline time.Time, fetch func() (_ fetched, keep bool)) (fetched, error) {
	for {
		e, found := c.lookup(key)
		if !found {
			defer c.finish(key, e)
			e.value, e.valid = fetch()
			e.valid = e.valid && ctx.Err() == nil
			return e.value, ctx.Err()
		}
		select {
		case <-ctx.Done():
			return fetched{}, ctx.Err()
		case <-time.After(max(time.Until(deadline), time.Millisecond)):
			const why = "the agents did not respond within the timeout"
			return fetched{noKills: why, noVolumes: why, noThrottling: why}, nil
		case <-e.done:
			if e.valid {
				return e.value, nil
			}
		}
	}
}

// lookup returns the entry of a key, or a new one that the caller must finish.
func (c *cache) lookup(key string) (e *entry, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.entries, func(_ string, e *entry) bool { return time.Since(e.began) >= maxAge })
	e = c.entries[key]
	if e != nil {
		return e, true
	}
	if c.entries == nil {
		c.entries = map[string]*entry{}
	}
	e = &entry{began: time.Now(), done: make(chan struct{})}
	if len(c.entries) < maxScopes {
		c.entries[key] = e
	}
	return e, false
}

func (c *cache) finish(key string, e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !e.valid && c.entries[key] == e {
		delete(c.entries, key)
	}
	close(e.done)
}
