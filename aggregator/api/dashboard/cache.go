package dashboard

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// keepFor is how long a window stays cached after its last request. Open pages refresh
	// every 5 to 30 s.
	keepFor = 2 * time.Minute
	// maxCacheBytes limits the bytes of all windows, and allows 15 minutes of 50,000
	// containers. The most recently used window may grow until the total is holdTimes as
	// much, so that a large namespace is not fetched for every request.
	maxCacheBytes = 64 << 20
	holdTimes     = 2
	// fetchTimeout bounds a fetch. A fetch outlives the requests that wait for it, so that
	// the next request finds its result. Each agent has its own, shorter timeout.
	fetchTimeout = 15 * time.Second
	// fetchPage is the longest period of one request to an agent. A day of a full node's
	// pods would exceed the size limit of a response.
	fetchPage = 2 * time.Hour
	// spareCells is the number of slots cached in addition to the window. The slots before
	// the window fill a gap at its start. One more allows for a withheld newest slot, and
	// one for a response that takes a whole slot to write.
	spareCells = maxGap + 3
)

// A cache holds one window for each recently requested namespace.
type cache struct {
	cfg      Config
	fleet    *fleet.Reserved
	maxBytes int          // maxCacheBytes
	tracks   atomic.Int64 // of all windows

	life    context.Context // context of the fetches
	stop    context.CancelFunc
	fetches sync.WaitGroup

	mu     sync.Mutex
	all    map[string]*window // by namespace
	swept  time.Time          // time of the last pruning
	timer  *time.Timer        // evicts idle windows
	closed bool
}

func newCache(cfg Config, f *fleet.Reserved) *cache {
	c := &cache{cfg: cfg, fleet: f, maxBytes: maxCacheBytes, all: map[string]*window{}}
	c.life, c.stop = context.WithCancel(context.Background())
	return c
}

func (c *cache) close() {
	c.mu.Lock()
	c.closed = true
	if c.timer != nil {
		c.timer.Stop()
	}
	c.mu.Unlock()
	c.stop()
	c.fetches.Wait()
}

// resolution returns the sampling interval in seconds.
func (c *cache) resolution() int64 { return int64(c.cfg.Resolution / time.Second) }

// shown returns the number of slots served, and cells the number cached.
func (c *cache) shown() int64 { return int64(c.cfg.Window / c.cfg.Resolution) }
func (c *cache) cells() int64 { return c.shown() + spareCells }

// oldest returns the slot before the first cached one, if edge is the last. Both are in
// Unix seconds.
func (c *cache) oldest(edge int64) int64 { return edge - c.cells()*c.resolution() }

// room reports whether another track fits.
func (c *cache) room() bool {
	return c.bytes(c.tracks.Load()+1) <= holdTimes*c.maxBytes
}

// enter returns the window of a namespace, or of the nodes if namespace is empty. The
// caller must call leave.
func (c *cache) enter(namespace string) *window {
	c.mu.Lock()
	defer c.mu.Unlock()
	v := c.all[namespace]
	if v == nil {
		namespace = strings.Clone(namespace) // do not retain a path with thousands of names
		v = &window{cache: c, namespace: namespace, sources: map[string]*source{}, subjects: map[string][]*subject{}}
		c.all[namespace] = v
	}
	v.users++
	c.trim() // makes room
	return v
}

// leave ends the use of a window that was served up to edge, in Unix seconds. It evicts
// expired and excess data.
func (c *cache) leave(v *window, edge int64) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	v.users--
	v.used = now
	if now.Sub(c.swept) >= c.cfg.Resolution {
		c.swept = now
		for _, v := range c.all {
			v.prune(c.oldest(edge))
		}
	}
	c.trim()
}

// trim evicts the idle windows that have expired or are empty. While the cache is too
// large, it also evicts the least recently used ones, except for the last. The caller
// holds c.mu.
func (c *cache) trim() {
	var idle []*window
	total := 0
	for _, v := range c.all {
		total += v.size()
		if v.users == 0 {
			idle = append(idle, v)
		}
	}
	slices.SortFunc(idle, func(a, b *window) int { return a.used.Compare(b.used) })
	used := len(idle) < len(c.all)
	for i, v := range idle {
		last := i == len(idle)-1 && !used
		if total > c.maxBytes && !last || time.Since(v.used) >= keepFor || v.empty() {
			total -= v.size()
			delete(c.all, v.namespace)
			v.drop()
		}
	}
	if c.closed || len(c.all) == 0 {
		return
	}
	if c.timer == nil {
		c.timer = time.AfterFunc(keepFor, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.trim()
		})
		return
	}
	c.timer.Reset(keepFor)
}

// kept returns the size of the cache in bytes.
func (c *cache) kept() int { return c.bytes(c.tracks.Load()) }

// bytes estimates the size of that many tracks.
func (c *cache) bytes(tracks int64) int { return int(tracks) * trackSize(int(c.cells())) }

// lacking returns the error of each node whose history is incomplete.
func (c *cache) lacking() map[string]error {
	c.mu.Lock()
	defer c.mu.Unlock()
	why := map[string]error{}
	for _, v := range c.all {
		v.mu.Lock()
		for name, s := range v.sources {
			if s.why != nil {
				why[name] = s.why
			}
		}
		v.mu.Unlock()
	}
	return why
}

// start runs a fetch in the background.
func (c *cache) start(v *window, f *fetch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		close(f.done) // the handler is closed
		return
	}
	c.fetches.Go(func() {
		c.run(v, f)
		close(f.done)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.trim()
	})
}

// run queries the node periods of a fetch, and stores their responses in v.
func (c *cache) run(v *window, f *fetch) {
	err := c.fleet.Select(c.life, f.nodePeriods, fleet.Stream{
		Query: model.Query{Pods: v.namespace != "", Namespace: v.namespace, NoOwn: v.namespace != "", Metrics: model.MetricsOf(columns...)},
		Page:  fetchPage, Resolution: c.cfg.Resolution, Timeout: fetchTimeout,
		Deliver: func(i int, p fleet.Page) bool { return v.arrived(f, i, p) },
	})
	if err != nil {
		for i := range f.nodePeriods {
			v.arrived(f, i, fleet.Page{Err: fmt.Errorf("history not requested: %w", err)})
		}
	}
}
