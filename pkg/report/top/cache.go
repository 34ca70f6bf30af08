package top

import (
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// CacheSeconds is the length of a [Cache]: an hour whose start is rounded down to a step of up to five minutes.
	CacheSeconds = 3600 + 300
	// maxCachedPods limits the pods of a cache, which take about 300 bytes each. maxCachedPodsPerNode limits one node.
	maxCachedPods, maxCachedPodsPerNode = 500_000, 4096
	// maxCachedNamespaces limits the namespaces of a cache, which take 4 kB each.
	maxCachedNamespaces = 10_000
	// trimSeconds is the interval at which a cache removes the pods that have expired.
	trimSeconds = 300
	// tailSlots is the number of a node's last slots that can be taken out of the sums. A node that fails or leaves early may have no
	// copy of them: holders need about 45 s to begin one.
	tailSlots = 6
)

// A Cache holds what the rankings of nodes and namespaces need of the last [CacheSeconds]. It has the values of each
// node and the sums of each namespace. Of a pod, it has only the sampled time and the last values, so only the tail of
// a node can be taken out of the sums again.
//
// Add and Advance must not run concurrently with any method.
type Cache struct {
	interval   int64         // seconds
	window     period.Period // whole slots
	nodes      map[string]*cachedNode
	namespaces map[string]*cachedNamespace
	pods       int

	reader query.Reader
	// staged and points hold the input of Add until all of it is known to be valid.
	staged []stagedSeries
	points []stagedPoint
}

// A slotRing has the values of both metrics for each slot of the window; see [Cache.index].
type slotRing [][2]uint64

type cachedNamespace struct {
	name string
	pods int
	sums slotRing
}

type cachedNode struct {
	// sampled has the slots in which the node or any of its pods has a sample.
	sampled period.Set
	own     cachedSeries
	values  slotRing
	pods    []cachedPod // sorted by namespace and name
}

type cachedPod struct {
	namespace *cachedNamespace
	name      string
	cachedSeries
	// tail has the values of the sampled slots in [Cache.tailOf]; see [Cache.tailIndex].
	tail [tailSlots][2]uint64
}

// A cachedSeries describes the samples of a node or a pod.
type cachedSeries struct {
	sampled [2]period.Set
	last    [2]uint64
	// starts has the samples that follow a slot without one, if their entity has started within the window.
	starts []firstSample
}

// A firstSample has a slot, and the start time of its entity in Unix seconds.
type firstSample struct{ slot, start int64 }

// NewCache returns an empty cache for a sampling interval in seconds. It returns nil unless each slot consists of
// whole buckets, because peaks would need probes.
func NewCache(interval int64) *Cache {
	if interval%minBucket != 0 {
		return nil
	}
	return &Cache{interval: interval, nodes: map[string]*cachedNode{}, namespaces: map[string]*cachedNamespace{}}
}

// Window returns the slots that the cache can hold.
func (c *Cache) Window() period.Period { return c.window }

func (c *Cache) slots() int64 { return CacheSeconds/c.interval + 2 }

func (c *Cache) index(slot int64) int64 { return slot / c.interval % c.slots() }

func (c *Cache) tailIndex(slot int64) int64 { return slot / c.interval % tailSlots }

// tailOf returns the last tailSlots slots of a node, which end with its newest sample.
func (c *Cache) tailOf(n *cachedNode) period.Period {
	end := n.sampled.Bounds().To
	return period.Period{From: end - tailSlots*c.interval, To: end}
}

// Advance moves the window, so that it ends with a slot. It ignores a slot that is not later than the window.
func (c *Cache) Advance(slot int64) {
	before := c.window
	if slot < before.To {
		return
	}
	to := slot + c.interval
	c.window = period.Period{From: to - c.slots()*c.interval, To: to}
	for at := max(before.To, c.window.From); at < to; at += c.interval {
		for _, namespace := range c.namespaces {
			namespace.sums[c.index(at)] = [2]uint64{}
		}
	}
	if to/trimSeconds != before.To/trimSeconds {
		c.trim()
	}
}

// trim removes all that precedes the window.
func (c *Cache) trim() {
	maps.DeleteFunc(c.nodes, func(_ string, n *cachedNode) bool {
		n.sampled = trimmed(n.sampled, c.window.From)
		n.own.trim(c.window.From)
		for i := range n.pods {
			n.pods[i].trim(c.window.From)
		}
		n.pods = slices.DeleteFunc(n.pods, func(p cachedPod) bool {
			isExpired := len(p.sampled[cpu])+len(p.sampled[memory]) == 0
			if isExpired {
				p.namespace.pods--
				c.pods--
			}
			return isExpired
		})
		return len(n.sampled) == 0
	})
	maps.DeleteFunc(c.namespaces, func(_ string, namespace *cachedNamespace) bool { return namespace.pods == 0 })
}

func (s *cachedSeries) trim(from int64) {
	for m := range s.sampled {
		s.sampled[m] = trimmed(s.sampled[m], from)
	}
	s.starts = slices.DeleteFunc(s.starts, func(f firstSample) bool { return f.slot < from })
}

// trimmed removes the periods that have ended by a time. It reuses the memory of the set.
func trimmed(s period.Set, from int64) period.Set {
	return slices.DeleteFunc(s, func(p period.Period) bool { return p.To <= from })
}

// Sampled returns the slots of a period in which a node or any of its pods has a sample.
func (c *Cache) Sampled(node string, p period.Period) period.Set {
	if n := c.nodes[node]; n != nil {
		return n.sampled.Within(p)
	}
	return nil
}

// Timeline returns the slots of the window in which a node itself has a sample.
func (c *Cache) Timeline(node string) period.Set {
	if n := c.nodes[node]; n != nil {
		return n.own.within(c.window)
	}
	return nil
}

// within returns the slots of a period in which any metric has a sample.
func (s *cachedSeries) within(p period.Period) period.Set {
	return s.sampled[cpu].Union(s.sampled[memory]).Within(p)
}
