package placement

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A history is the data of one node, and the agents that store it.
type history struct {
	node string
	hash uint64
	// own is the node's agent. It is nil if the node has departed, or its agent is down or of a
	// release without copies.
	own *agent
	// restored is the copy on the node's own agent, or nil. holdings are all others.
	restored *holding
	holdings []*holding
	// window is the time that has not expired. Within it, ownHas is the time that the node's agent
	// has, and available the time that any agent has.
	window            period.Period
	ownHas, available stock
	// long is set if the retention is longer than the default.
	long bool
	// unsampled is set if an agent has series that the register confirms for time without samples.
	unsampled bool
	// size estimates a complete copy without its series, and seriesSize these, in bytes.
	size, seriesSize int64
	// deferred is set if a new copy waits for other transfers. noRoom is set if there are agents
	// without a copy, but none has room for one.
	deferred, noRoom bool
}

// A state is how far a copy has come.
type state uint8

const (
	complete state = iota // has all available periods, and follows a live agent
	making                // is not complete yet
	trimmed               // is complete except for blocks that its holder has evicted
	stalled               // is not complete, and makes no progress
)

// A holding is a copy that an agent has, or was ordered to make.
type holding struct {
	// Copy has only Node and Holder until the holder has reported the copy.
	*inventory.Copy
	of    *history
	agent *agent
	state state
	// has is the trusted time that the copy has. It is open-ended while the copy follows.
	has stock
	// lacks is the time that the holder should fetch.
	lacks stock
	// evicted is set if the holder has evicted blocks of any kind that another agent has.
	evicted bool
	// transfer is set for the states making and stalled.
	transfer transfer
	// wanted is set if the grant is to be renewed.
	wanted bool
	// dropping is set once the round has decided to drop the copy, and keeping once it relies on
	// it to drop another. They exclude each other.
	dropping, keeping bool
}

// exists reports whether the holder has reported the copy.
func (c *holding) exists() bool { return !c.Issued.IsZero() }

// lasts reports whether the copy's holder stays and may keep it.
func (c *holding) lasts() bool { return c.agent.stays && !c.agent.excluded }

// reported returns the periods that the holder has reported, trusted or not.
func (c *holding) reported() stock { return stockOf(c.Reported, &c.Kinds) }

// stored returns the unexpired samples' time that the holder has reported, trusted or not.
func (c *holding) stored() period.Set { return c.Reported.Within(c.of.window) }

// empty reports whether there is nothing to copy, now or later.
func (h *history) empty() bool { return h.own == nil && len(h.available[samples]) == 0 && !h.unsampled }

// count returns the number of holdings that satisfy f.
func (h *history) count(f func(*holding) bool) (n int) {
	for _, c := range h.holdings {
		if f(c) {
			n++
		}
	}
	return n
}

// on returns the holding on an agent other than the node's own, or nil.
func (h *history) on(a *agent) *holding {
	for _, c := range h.holdings {
		if c.agent == a {
			return c
		}
	}
	return nil
}

// add records a copy on a.
func (h *history) add(a *agent, reported *inventory.Copy) *holding {
	c := &holding{Copy: reported, of: h, agent: a, has: stock{reported.Periods, reported.Has(copies.States), reported.Has(copies.Series)}}
	// The inventory assumes that a copy which was following has the node's last slots.
	if h.own == nil || !c.Following {
		c.has = c.has.intersect(c.reported())
	} else if a != h.own { // The follower has received the blocks of any later report.
		c.has = c.has.union(stockOf(nil, &h.own.Kinds).wantedBy(c.EvictedBefore, &c.Kinds))
	}
	c.has = c.has.within(h.window)
	a.holdings = append(a.holdings, c)
	a.seriesLoad += c.SeriesBytes
	if a == h.own {
		h.restored = c
		return c
	}
	h.holdings = append(h.holdings, c)
	if h.own != nil {
		a.follows++
	}
	return c
}

// readHistory collects the copies of a node, and determines their states.
func (r *round) readHistory(node string) *history {
	h := &history{node: node, hash: hash(node), own: r.byName[node], window: period.Period{From: r.now.Unix() - r.retention(node), To: register.Forever}}
	h.long = r.retention(node) > register.DefaultRetention
	for _, reported := range r.view.Copies(node) {
		if a := r.byName[reported.Holder]; a != nil {
			c := h.add(a, reported)
			h.available, h.size = h.available.union(c.has.intersect(c.reported())), max(h.size, c.Bytes)
			h.seriesSize = max(h.seriesSize, c.SeriesBytes)
		}
	}
	registered := r.view.Register.Node(node)
	if h.own != nil {
		// A live agent reports its size itself, so that no holder can inflate it.
		h.size, h.seriesSize = h.own.RingBytes, h.own.Space.Series.Bytes
		// Copies count only within the register's periods, so the ring does too.
		if registered != nil && h.own.Newest > 0 {
			h.ownHas[samples] = intersect(h.own.Ring, registered.Periods)
		}
		if registered != nil {
			h.ownHas = stockOf(h.ownHas[samples], &h.own.Kinds).within(h.window)
		}
		if h.restored != nil {
			h.ownHas, h.size = h.ownHas.union(h.restored.has), h.size+h.restored.Bytes
			h.seriesSize += h.restored.SeriesBytes
		}
		h.available = h.available.union(h.ownHas)
	}
	if registered != nil {
		h.unsampled = len(intersect(registered.Unsampled, h.available[series])) > 0
	}
	for _, t := range r.last.transfers[node] {
		if a := r.byName[t.holder]; a != nil && a != h.own && h.on(a) == nil && !t.exists && r.since(t.ordered) < refusedFor {
			h.add(a, &inventory.Copy{Node: node, Holder: t.holder})
		}
	}
	for _, c := range h.holdings {
		r.classify(c)
	}
	r.markWanted(h)
	if h.own == nil {
		for _, c := range h.holdings {
			if c.witness() != nil {
				c.agent.spare += c.Bytes
			}
		}
	}
	return h
}

// classify sets the state of a copy on another agent than the node's own.
func (r *round) classify(c *holding) {
	h := c.of
	missing := h.available.subtract(c.has)
	c.lacks = missing.wantedBy(c.EvictedBefore, &c.Kinds)
	c.evicted = c.Kinds.Known && !c.lacks.contains(missing)
	switch {
	case !c.lacks.empty() || h.own != nil && !c.Following || !c.exists():
		r.track(c)
	case len(missing[samples]) > 0:
		c.state = trimmed
	}
}

// markWanted marks the copies that this aggregator wants to keep. It ignores the holders' loads,
// which aggregators see at different times, so that all of them choose the same copies.
func (r *round) markWanted(h *history) {
	if h.restored != nil {
		h.restored.wanted = !h.restored.reported().within(h.window).empty()
	}
	counts := func(c *holding) bool { return c.state == complete && c.lasts() && !c.wanted }
	if h.empty() || h.count(counts) < r.copies {
		for _, c := range h.holdings {
			// Periods that only the holder claims must not keep its grant valid.
			c.wanted = !c.agent.excluded && !h.empty()
		}
		return
	}
	for range r.copies {
		var best *holding
		var bestRank []uint64
		hasOld := h.count(func(c *holding) bool { return c.wanted && c.agent.old }) > 0
		for _, c := range h.holdings {
			if !counts(c) {
				continue
			}
			rank := [...]uint64{bit(c.evicted), bit(hasOld || !c.agent.old), bit(h.inZone(c.agent.zone)), c.agent.hash - h.hash}
			if best == nil || slices.Compare(rank[:], bestRank) < 0 {
				best, bestRank = c, append(bestRank[:0], rank[:]...)
			}
		}
		best.wanted = true
	}
}

// inZone reports whether the node's agent or a wanted copy is in the zone, and stays there.
func (h *history) inZone(zone string) bool {
	return zone != "" && (h.own != nil && h.own.stays && h.own.zone == zone ||
		h.count(func(c *holding) bool { return c.wanted && c.lasts() && c.state != stalled && c.agent.zone == zone }) > 0)
}

// union is like [period.Set.Union], but does not allocate in the usual cases.
func union(a, b period.Set) period.Set {
	switch {
	case a.Contains(b):
		return a
	case b.Contains(a):
		return b
	}
	return a.Union(b)
}

// intersect is like [period.Set.Intersect], but does not allocate in the usual case.
func intersect(a, b period.Set) period.Set {
	if b.Contains(a) {
		return a
	}
	return a.Intersect(b)
}

// bit returns 1 for true, so that false sorts first.
func bit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
