package changelog

import (
	"math"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// cacheBudget limits a [Cache], in bytes. One node may take a sixteenth.
	cacheBudget = 48 << 20
	// cachedHistoryBytes is the size of a history in a cache without its past versions.
	cachedHistoryBytes = 128
	// settleSeconds is the time in which another aggregator sends an update even to a quiet node, with a margin.
	settleSeconds = 6 * 60
)

// A Cache extends the logs of nodes in a [Recorder] into the recent past. It has only what events and restarts are derived
// from: the Nodes, the warnings, and the pods that have had an incident. It is safe for concurrent use.
//
// A log begins with what its agent has stored. [Cache.Update] then copies the recorder's history before that is dropped.
type Cache struct {
	recorder *Recorder
	seconds  int64

	mu    sync.RWMutex
	nodes map[string]cachedLog
	bytes int
}

// A cachedLog is immutable.
type cachedLog struct {
	state.Log
	// filled is when the log was read from the agent, in Unix seconds.
	filled int64
	origin Origin
	bytes  int
}

// An Origin identifies the processes of the agents that store a log. Others may have lost or gained a part of it.
type Origin string

// A CacheState describes the log of a node in a [Cache].
type CacheState int

const (
	// Uncached means that the log must be read from the agent.
	Uncached CacheState = iota
	// Provisional means that the log has a gap which another aggregator may still close.
	Provisional
	// Cached means that the agent has no more than the cache.
	Cached
)

// NewCache returns an empty cache for the last seconds.
func NewCache(r *Recorder, seconds int64) *Cache {
	return &Cache{recorder: r, seconds: seconds, nodes: map[string]cachedLog{}}
}

// Clear drops all logs.
func (c *Cache) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = map[string]cachedLog{}
	c.bytes = 0
}

// Filter returns the filter that selects all that the cache needs of a log.
func (c *Cache) Filter() *state.Filter {
	f := timeless(nil)
	f.Period = untilNow(period.Period{From: time.Now().Unix() - c.seconds, To: math.MaxInt64})
	return f
}

// Works reports whether the recorder sees all changes now, so that the cache can follow them.
func (c *Cache) Works() bool { return c.recorder.unbrokenSince() != math.MaxInt64 }

// unbrokenSince returns the time since which Pods and Nodes have been recorded without a failure, or [math.MaxInt64].
func (r *Recorder) unbrokenSince() (since int64) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, w := range []*watch{r.kinds[state.KindPod], r.kinds[state.KindNode]} {
		if w.since == 0 || r.cfg.Off {
			return math.MaxInt64
		}
		since = max(since, w.since)
		if len(w.failures) > 0 {
			since = max(since, w.failures[len(w.failures)-1].To)
		}
	}
	return since
}

// State returns the state of a node's log.
func (c *Cache) State(node string, origin Origin) CacheState {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.stateOf(c.nodes[node], origin)
}

func (c *Cache) stateOf(l cachedLog, origin Origin) CacheState {
	since := c.recorder.unbrokenSince()
	settled := since + settleSeconds
	switch {
	case l.filled == 0, l.filled < since, l.origin != origin:
		return Uncached
	case len(l.Watched) <= 1, l.filled >= settled:
		return Cached
	case time.Now().Unix() < settled:
		return Provisional
	}
	return Uncached
}

// FillFromMemory begins the log of a node without its agent, if the recorder has all of it. It reports whether it did.
func (c *Cache) FillFromMemory(node string, origin Origin) bool {
	f := c.Filter()
	log := c.recorder.NodeLog(node, f)
	if !log.Watched.Contains(period.Of(f.Period)) {
		return false
	}
	c.Fill(node, origin, log, f.To-1)
	return true
}

// Fill begins the log of a node with what [Cache.Filter] has selected of the agent's log at some time, in Unix seconds. It
// may modify that log. The node remains uncached if there is no room.
func (c *Cache) Fill(node string, origin Origin, stored state.Log, at int64) {
	stored.Histories = slices.DeleteFunc(stored.Histories, func(h state.History) bool { return !isEventful(&h) })
	c.mu.Lock()
	defer c.mu.Unlock()
	c.update(node, cachedLog{Log: stored, filled: at, origin: origin}, c.Filter())
}

// Update copies the recorder's history, and drops what has expired. It must be called about once a minute.
func (c *Cache) Update() {
	f := c.Filter()
	c.mu.Lock()
	defer c.mu.Unlock()
	for node, l := range c.nodes {
		c.update(node, l, f)
	}
}

// update replaces the log of a node with l and the recorder's history, or removes it. c.mu must be held.
func (c *Cache) update(node string, l cachedLog, f *state.Filter) {
	memory := c.recorder.EventfulLog(node, f, l.has)
	merged := state.Union(memory, l.Log)
	l.Log = merged.Select(f)
	l.bytes = 0
	for i := range l.Histories {
		h := &l.Histories[i]
		shareCurrent(h, memory.Find(h.Ref))
		l.bytes += cachedHistoryBytes + historySize(h)
	}
	for i := range l.Events {
		l.bytes += eventSize(&l.Events[i])
	}
	c.bytes -= c.nodes[node].bytes
	fits := l.bytes <= cacheBudget/16 && c.bytes+l.bytes <= cacheBudget
	isExpired := isEmpty(&l.Log)
	if !fits || isExpired || !l.continues(l.Watched, f.Period) {
		delete(c.nodes, node)
		return
	}
	c.bytes += l.bytes
	c.nodes[node] = l
}

func isEmpty(l *state.Log) bool { return len(l.Histories)+len(l.Events) == 0 }

// continues reports whether some watched time has all of a period since the log was filled.
func (l *cachedLog) continues(watched period.Set, p period.Period) bool {
	p.From = max(p.From, l.filled)
	return watched.Contains(period.Of(p))
}

// has reports whether the log has the history of an object.
func (l *cachedLog) has(ref *state.Ref) bool { return l.Find(*ref) != nil }

// shareCurrent lets a history refer to the recorder's current object instead of an equal one. recorded may be nil.
func shareCurrent(h, recorded *state.History) {
	last := &h.Versions[len(h.Versions)-1]
	if recorded != nil && reflect.DeepEqual(last.Object, recorded.Last()) {
		last.Object = recorded.Last()
	}
}

// isEventful reports whether a history may show an event or a restart.
func isEventful(h *state.History) bool {
	if h.Kind != state.KindPod {
		return true
	}
	for _, o := range h.States() {
		if hasIncident(o) {
			return true
		}
	}
	return false
}

// hasIncident reports whether a pod is disrupted, or has a container that has restarted or failed.
func hasIncident(o *state.Object) bool {
	isDisruption := func(c state.Condition) bool { return c.Type == "DisruptionTarget" }
	if o.Pod.Reason != "" || slices.ContainsFunc(o.Pod.Conditions, isDisruption) {
		return true
	}
	for i := range o.Pod.Containers {
		c := &o.Pod.Containers[i]
		if c.Restarts > 0 || c.Last != nil {
			return true
		}
		if t := c.Terminated; t != nil {
			hasFailed := t.ExitCode != 0 && o.Deleting == 0
			if hasFailed || t.Reason == state.OOMKilled || t.Unknown() {
				return true
			}
		}
	}
	return false
}

// Log returns the part of a node's log that a filter selects. It lacks the pods without an incident, but has the current
// pods of the namespaces for which needsPods returns true. needsPods may be nil. The log is valid unless the state is [Uncached].
func (c *Cache) Log(node string, origin Origin, f *state.Filter, needsPods func(namespace string) bool) (state.Log, CacheState) {
	elapsed := untilNow(f.Period)
	c.mu.RLock()
	defer c.mu.RUnlock()
	l := c.nodes[node]
	cacheState := c.stateOf(l, origin)
	if cacheState == Uncached || f.From < time.Now().Unix()-c.seconds {
		return state.Log{}, Uncached
	}
	log := c.recorder.EventfulLog(node, f, func(ref *state.Ref) bool {
		return l.has(ref) || (needsPods != nil && needsPods(ref.Namespace))
	})
	past := l.Select(f)
	if isEmpty(&past) {
		log.Watched = log.Watched.Union(past.Watched)
	} else {
		merged := state.Union(log, past)
		log = merged.Select(f)
	}
	if !l.continues(log.Watched, elapsed) {
		return state.Log{}, Uncached
	}
	return log, cacheState
}
