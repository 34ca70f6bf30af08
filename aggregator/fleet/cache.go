package fleet

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
)

const (
	// pressureSeconds is how long the cache has the pressure of nodes. The page reads two minutes, in steps of one.
	pressureSeconds = 240
	// logSeconds is how long the cache has the logs of nodes. A query for the events of an hour begins a little earlier.
	logSeconds = 3600 + 120
	// refillEvery limits how often losses of samples empty the cache. A fill reads an hour of all pods, and without copies, each node
	// that leaves is such a loss. Until the next fill, the rankings of namespaces go to all nodes.
	refillEvery = 15 * time.Minute
	// unusedAfter is how long the cache runs after the last ranking of the cluster that it could serve.
	unusedAfter = 30 * time.Minute
)

// ErrCacheConflict means that the cached sums of a ranking cannot be combined with the records of the other nodes. The caller
// must discard all records, and repeat the query with [Uncached].
var ErrCacheConflict = errors.New("the cached sums differ from the samples of the agents")

type uncachedKey struct{}

// Uncached returns a context whose queries do not read the [Cache].
func Uncached(ctx context.Context) context.Context {
	return context.WithValue(ctx, uncachedKey{}, true)
}

// A Cache holds what the page's first view needs of the last hour: the rankings of nodes and namespaces, the pressure of nodes,
// and events. It follows the snapshot and the recorder, and fetches what those lack in the background. It is safe for concurrent use.
//
// A query is planned as always. The cache then stands in for the agents of each node that is intact and of which it
// has all data, and the other nodes get the usual request. Values and coverage therefore equal the result of a fan-out.
//
// The cache is empty and idle unless a client has recently requested such a ranking of the whole cluster. Other queries use a
// cache that runs, but neither start nor prolong it: background work sends them too, and they cost less than the cache.
type Cache struct {
	fleet *Fleet
	// sampled is [snapshot.Snapshot.Sampled].
	sampled func(context.Context) *snapshot.View
	logs    *changelog.Cache
	// lastRead is the time of the last call of [Cache.keepRunning], in Unix seconds.
	lastRead  atomic.Int64
	isRunning atomic.Bool

	// adding guards added, which is the last view that was added, and refilled. It is locked before mu.
	adding sync.Mutex
	added  weak.Pointer[snapshot.View]
	// refilled is when a loss has last emptied the cache.
	refilled time.Time

	mu    sync.RWMutex
	usage *top.Cache
	nodes map[string]*cachedNode
}

// A cachedNode describes the samples of one node in a [Cache].
type cachedNode struct {
	// covered is the time of which the cache has all samples.
	covered period.Set
	// recent has the node's own chunks of the last pressureSeconds.
	recent []ownChunk
}

// An ownChunk is a chunk of a node itself. Its slots precede until, in Unix seconds.
type ownChunk struct {
	until int64
	bytes []byte
}

// NewCache returns an empty cache for a fleet, or nil if the fleet's resolution allows none. sampled returns
// the view of the newest slot that nodes have sampled.
func NewCache(f *Fleet, sampled func(context.Context) *snapshot.View) *Cache {
	c := &Cache{fleet: f, sampled: sampled, logs: changelog.NewCache(f.recorder(), logSeconds)}
	c.reset()
	if c.usage == nil {
		return nil
	}
	return c
}

// interval returns the length of a slot, in seconds.
func (c *Cache) interval() int64 { return int64(c.fleet.Resolution / time.Second) }

// reset drops all samples.
func (c *Cache) reset() {
	c.adding.Lock()
	defer c.adding.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.added = weak.Pointer[snapshot.View]{}
	c.usage = top.NewCache(c.interval())
	c.nodes = map[string]*cachedNode{}
}

// refill drops all samples, unless it has done so within refillEvery.
func (c *Cache) refill() {
	c.adding.Lock()
	isDue := time.Since(c.refilled) >= refillEvery
	if isDue {
		c.refilled = time.Now()
	}
	c.adding.Unlock()
	if isDue {
		c.reset()
	}
}

// isUseful reports whether agents keep their samples for as long as the cache does. Otherwise, it would always have too many.
func (c *Cache) isUseful() bool { return c.fleet.Retention() > top.CacheSeconds*time.Second }

// keepRunning lets the cache run for unusedAfter. An idle cache starts within a slot.
func (c *Cache) keepRunning() { c.lastRead.Store(time.Now().Unix()) }

// isWanted reports whether the cache is worth its memory, and a snapshot in every slot.
func (c *Cache) isWanted() bool {
	return time.Since(time.Unix(c.lastRead.Load(), 0)) < unusedAfter && c.isUseful()
}

// Run keeps the cache up to date while it is wanted, until ctx ends. slots is like [snapshot.Snapshot.Slots].
func (c *Cache) Run(ctx context.Context, slots func(context.Context) iter.Seq[*snapshot.View]) {
	for {
		if c.isWanted() {
			c.isRunning.Store(true)
			c.follow(ctx, slots(ctx))
			c.isRunning.Store(false)
			c.reset()
			c.logs.Clear()
		}
		select {
		case <-time.After(c.fleet.Resolution):
		case <-ctx.Done():
			return
		}
	}
}

// follow adds each view and fills the cache, until the views end or the cache is no longer wanted.
func (c *Cache) follow(ctx context.Context, views iter.Seq[*snapshot.View]) {
	added := make(chan *snapshot.View, 1)
	var filling sync.WaitGroup
	defer filling.Wait()
	defer close(added)
	filling.Go(func() { // A fill may take many slots.
		f := filler{Cache: c, retries: map[string]retry{}}
		for view := range added {
			f.fill(ctx, view)
		}
	})
	var updated time.Time
	for view := range views {
		if !c.isWanted() {
			return
		}
		if c.window().To > time.Now().Unix()+c.interval() { // The clock was set back.
			c.reset()
		}
		c.add(view)
		if time.Since(updated) > time.Minute-c.fleet.Resolution/2 {
			c.logs.Update()
			updated = time.Now()
		}
		select {
		case <-added: // The filler needs only the newest view.
		default:
		}
		added <- view
	}
}

func (c *Cache) window() period.Period {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.usage.Window()
}

// newest adds the view of the newest sampled slot, and returns it with the rest of the timeout. The view is nil if the query must
// not read the cache, or the cache is idle. c may be nil.
func (c *Cache) newest(ctx context.Context, timeout time.Duration) (*snapshot.View, time.Duration) {
	if c == nil || !c.isRunning.Load() || ctx.Value(uncachedKey{}) != nil {
		return nil, timeout
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, timeout/2)
	defer cancel()
	view := c.sampled(ctx)
	c.add(view)
	return view, timeout - time.Since(began)
}

// add adds the samples of a view.
func (c *Cache) add(view *snapshot.View) {
	c.adding.Lock()
	defer c.adding.Unlock()
	if view.Slot() == 0 || c.added.Value() == view || !c.isRunning.Load() {
		return
	}
	c.added = weak.Make(view)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.usage.Advance(view.Slot())
	c.expire()
	slot := period.Period{From: view.Slot(), To: view.Slot() + c.interval()}
	for _, node := range view.Expected() {
		on, ok := c.source(view, node)
		if !ok || c.covered(node).Contains(period.Set{slot}) {
			continue
		}
		own, pods := on.Chunks()
		_ = c.addSamples(node, slot, period.Set{slot}, own, pods) // A fill fetches the slot, and logs its error.
	}
}

// expire drops what precedes the window. c.mu must be held.
func (c *Cache) expire() {
	window := c.usage.Window()
	maps.DeleteFunc(c.nodes, func(_ string, n *cachedNode) bool {
		n.covered = slices.DeleteFunc(n.covered, func(p period.Period) bool { return p.To <= window.From })
		n.recent = slices.DeleteFunc(n.recent, func(o ownChunk) bool { return o.until <= window.To-pressureSeconds })
		return len(n.covered) == 0
	})
}

// covered returns [cachedNode.covered]. c.mu must be held.
func (c *Cache) covered(node string) period.Set {
	if n := c.nodes[node]; n != nil {
		return n.covered
	}
	return nil
}

// addSamples adds the chunks of some slots. They have all samples of the time covered. c.mu must be held.
func (c *Cache) addSamples(node string, slots period.Period, covered period.Set, own, pods [][]byte) error {
	if err := c.usage.Add(node, slots, own, pods); err != nil {
		return err
	}
	n := c.nodes[node]
	if n == nil {
		n = new(cachedNode)
		c.nodes[node] = n
	}
	n.covered = n.covered.Union(covered.Within(c.usage.Window()))
	for _, b := range own {
		n.recent = append(n.recent, ownChunk{until: min(slots.To, endOfBlock(b)), bytes: bytes.Clone(b)})
	}
	return nil
}

// source returns a node's part of a view, and whether its agent has delivered the view's slot. That excludes the agents that
// list no periods, because their losses would go unnoticed, and the nodes whose samples no agent stores.
func (c *Cache) source(view *snapshot.View, node string) (snapshot.NodeView, bool) {
	on, ok := view.On(node)
	if !ok || on.Missing() != nil || on.Local() != 0 {
		return on, false
	}
	slot, _ := on.Newest()
	_, listsPeriods := on.Stored()
	return on, slot == view.Slot() && listsPeriods && on.Resolution() == c.fleet.Resolution
}
