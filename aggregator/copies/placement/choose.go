package placement

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

const (
	// maxFollows limits the living nodes of which an agent has copies. Each is a connection.
	maxFollows = 64
	// maxOldFollows is the limit up to which old nodes are preferred. It leaves them capacity for
	// the nodes that have no other holder.
	maxOldFollows = 32
	// maxTaking and maxGiving limit the transfers to and from one agent. Further ones would only
	// wait there.
	maxTaking, maxGiving = 8, 16
	// maxStalled limits the stalled copies of a node that are replaced. If more stall, the cause is
	// the source, and further orders would only spread the node's history.
	maxStalled = 2
	// candidates is the number of agents that one choice considers. It keeps a round linear.
	candidates = 24
	// fillPercent is the share of a budget that new copies may fill. The rest is for growth.
	fillPercent = 90
	// loadSteps is the number of steps in which loads are compared. Aggregators see slightly
	// different loads, and should still make the same choice.
	loadSteps = 16
)

// hash returns a name's position on the circle from which candidates are taken.
func hash(name string) uint64 {
	sum := sha256.Sum256([]byte(name))
	return binary.BigEndian.Uint64(sum[:])
}

// room returns the bytes that new copies may still take on a. It may be negative.
func (a *agent) room() int64 { return a.Budget/100*fillPercent - a.load }

// fullness returns the largest of the used shares of a's budget, connections and number of copies, in steps.
func (a *agent) fullness() int64 {
	disk := (a.load + a.seriesLoad) / max(1, a.Budget/loadSteps)
	return max(disk, int64(a.follows*loadSteps/maxFollows), int64(len(a.holdings)*loadSteps/copies.MaxCopies))
}

// A pool is a list of agents, sorted by hash.
type pool []*agent

func (p pool) where(f func(*agent) bool) pool {
	return slices.DeleteFunc(slices.Clone(p), func(a *agent) bool { return !f(a) })
}

// addCopies orders new copies until each node has want, or there is no place for more.
func (r *round) addCopies(want int) {
	all := pool(r.agents).where(func(a *agent) bool { return a.eligible })
	slices.SortStableFunc(all, func(a, b *agent) int { return cmp.Compare(a.hash, b.hash) })
	staying, leaving := all.where(func(a *agent) bool { return a.stays }), all.where(func(a *agent) bool { return !a.stays })
	// The history of a departed or leaving node is closest to being lost.
	queue := slices.Clone(r.histories)
	slices.SortStableFunc(queue, func(a, b *history) int {
		return cmp.Compare(bit(a.own != nil && a.own.stays), bit(b.own != nil && b.own.stays))
	})
	for n := 1; n <= want; n++ {
		roomy := staying.where(func(a *agent) bool { return a.room() > 0 })
		old := staying.where(func(a *agent) bool { return a.old && a.room()+a.spare > 0 })
		for _, h := range queue {
			have := h.count(func(c *holding) bool { return c.lasts() && (c.state == complete || c.state == making) })
			if have >= n || h.empty() || h.deferred || h.noRoom || h.count(func(c *holding) bool { return c.lasts() && c.state == stalled }) >= r.copies+maxStalled-have {
				continue
			}
			a := h.chooseStaying(old, roomy, staying, have == 0)
			if a == nil {
				h.noRoom = len(staying) > h.count(func(c *holding) bool { return c.agent.eligible && c.agent.stays })+int(bit(h.own != nil && h.own.eligible && h.own.stays))
				if h.count(func(c *holding) bool { return !c.agent.Stopping && !c.agent.excluded }) < n {
					a = h.choose(leaving, have == 0, h.fits)
				}
			}
			if a != nil {
				r.startCopy(h, a)
			}
		}
	}
}

// chooseStaying returns the best staying agent for a new copy, or nil.
func (h *history) chooseStaying(old, roomy, staying pool, first bool) *agent {
	usable := func(c *holding) bool { return c.lasts() && c.state != stalled }
	if h.count(func(c *holding) bool { return usable(c) && c.agent.old }) == 0 {
		a := h.choose(old, first, func(a *agent) bool {
			if h.own == nil {
				return !a.troubled && h.fits(a) && !h.displacesSeries(a)
			}
			if h.long && h.displacesSeries(a) {
				return false
			}
			// Copies of departed nodes make room for a living one.
			return !a.troubled && a.follows < maxOldFollows && h.size <= a.room()+a.spare
		})
		// A first copy does not wait for an old node. The second one can go there.
		if a != nil && (!first || a.taking < maxTaking) {
			return a
		}
	}
	if a := h.choose(roomy, first, h.fits); a != nil || h.count(usable) > 0 {
		return a
	}
	// An only copy is made even without room. The holder then evicts the oldest blocks of all.
	return h.choose(staying, first, func(a *agent) bool { return h.own == nil || a.follows < maxFollows })
}

// fits reports whether a has room for a copy.
func (h *history) fits(a *agent) bool {
	if h.own == nil { // The last places are for living nodes, and for only copies.
		return h.size <= a.room() && len(a.holdings) < copies.MaxCopies*fillPercent/100
	}
	return h.size <= a.room() && a.follows < maxFollows
}

// displacesSeries reports whether a copy on a would leave too little room for all series there.
func (h *history) displacesSeries(a *agent) bool {
	series := a.seriesLoad + h.seriesSize
	return series > 0 && h.size+series > a.room()
}

// choose returns the best agent of p that fits and has no copy, or nil. It considers the agents
// that follow the node on the circle of hashes, and takes the emptier of the first two of the best
// kind. If urgent is set, it avoids agents that are busy with other transfers.
func (h *history) choose(p pool, urgent bool, fits func(*agent) bool) (best *agent) {
	start, _ := slices.BinarySearchFunc(p, h.hash, func(a *agent, hash uint64) int { return cmp.Compare(a.hash, hash) })
	var bestKind uint64
	compared := false
	for i := range min(len(p), candidates) {
		a := p[(start+i)%len(p)]
		if len(a.holdings)+len(a.Rejected) >= copies.MaxCopies {
			continue
		}
		// A Hold on top of a copy without a valid grant would make its contents trusted.
		if _, rejected := slices.BinarySearch(a.Rejected, h.node); rejected || a == h.own || h.on(a) != nil || !fits(a) {
			continue
		}
		switch kind := bit(a.troubled)<<3 | bit(h.displacesSeries(a))<<2 | bit(h.inZone(a.zone))<<1 | bit(urgent && a.taking >= maxTaking); {
		case best == nil || kind < bestKind:
			best, bestKind, compared = a, kind, false
		case kind == bestKind && !compared:
			compared = true
			if a.fullness() < best.fullness() {
				best = a
			}
		}
		if compared && bestKind == 0 {
			break
		}
	}
	return best
}

// startCopy orders a new copy, unless the holder or its first source is busy.
func (r *round) startCopy(h *history, a *agent) {
	from := h.sources(a, h.available)
	if a.taking >= maxTaking || len(from) == 0 || from[0].giving >= maxGiving {
		h.deferred, r.pending = true, true
		return
	}
	c := h.add(a, &inventory.Copy{Node: h.node, Holder: a.Name})
	c.state, c.lacks, c.wanted = making, h.available, true
	c.transfer = transfer{holder: a.Name, progressed: r.now}
	r.hold(c, from)
	r.account(c)
}
