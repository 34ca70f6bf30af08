package placement

import (
	"cmp"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const (
	// lapseAfter is the age of a grant that no aggregator wants to renew. It leaves them ten
	// rounds, or as many minutes of difference between their clocks.
	lapseAfter = copies.RenewAfter + 10*time.Minute
	// keptFor is how long after its own Keep an aggregator may decide to drop another copy. The
	// rest of [copies.KeepFor] is for the delivery of that order.
	keptFor = copies.KeepFor / 3
	// rejectedFor is how long a copy without a valid grant is spared if it may be the only one.
	// This aggregator may merely lack the newest CA.
	rejectedFor = time.Hour
	// maxSkew is how far the aggregator's time may differ from an agent's newest sample and still
	// count as correct. Grants are rejected from a difference of an hour on.
	maxSkew = 30 * time.Minute
	// fullPercent is the share of a budget from which copies are dropped, down to fillPercent.
	fullPercent = 95
)

// drop drops the copies that no aggregator wants, and makes room on full holders.
func (r *round) drop() {
	for _, a := range r.agents {
		if !a.reachable || a.Stopping {
			continue
		}
		for _, c := range a.holdings {
			if c.exists() && r.since(c.Issued) >= lapseAfter {
				r.dropLapsed(c)
			}
		}
		if r.copies > 0 && a.load > a.Budget/100*fullPercent && a.Budget > 0 {
			r.makeRoom(a)
		}
	}
	r.dropRejected()
}

func (r *round) dropLapsed(c *holding) {
	h := c.of
	// The holder's clock must agree that a copy has expired.
	expired := c.reported().within(period.Period{From: r.clock(c.agent) - r.retention(c.Node), To: register.Forever}).empty()
	switch {
	case c == h.restored: // the node's own history
		if expired && !c.wanted {
			r.dropNow(c)
		}
	case r.copies == 0, expired && !c.wanted:
		r.dropNow(c)
	case !c.wanted && !h.deferred && h.count(func(o *holding) bool { return o.wanted && o.state == making }) == 0:
		r.dropIfKept(c)
	}
}

// makeRoom drops copies that others have too: surplus ones, then those of departed nodes, then
// those of living ones. Among each, copies that an old node has go first.
func (r *round) makeRoom(a *agent) {
	type victim struct {
		*holding
		rank uint64
	}
	var victims []victim
	for _, c := range a.holdings {
		if w := c.witness(); w != nil && c.exists() && c != c.of.restored && !c.dropping && (c.state != making || !c.wanted) {
			victims = append(victims, victim{c, bit(c.wanted)<<2 | bit(c.of.own != nil)<<1 | bit(!w.agent.old)})
		}
	}
	slices.SortStableFunc(victims, func(a, b victim) int { return cmp.Compare(a.rank, b.rank) })
	for _, v := range victims {
		if a.room() >= 0 {
			return
		}
		r.dropIfKept(v.holding)
	}
}

// witness returns another lasting copy that has all periods of c, or nil. It prefers old nodes.
func (c *holding) witness() (best *holding) {
	// Two followers differ in what they are assumed to have of the other kinds.
	stored, has := c.stored(), c.has.intersect(c.of.available)
	has[samples] = c.has[samples]
	for _, w := range c.of.holdings {
		if w != c && w.wanted && w.lasts() && w.exists() && w.agent.reachable && !w.dropping && (best == nil || w.agent.old && !best.agent.old) &&
			w.has.contains(has.wantedBy(0, &w.Kinds)) && union(w.has[samples], w.Reported).Contains(stored) {
			best = w
		}
	}
	return best
}

// dropIfKept drops c in two rounds. The first orders a witness to keep its copy. The second drops
// c, if the reports of both holders since then still allow it.
//
// Another aggregator may try the reverse. Whichever Drop arrives first, the other one meets a copy
// that is kept, or its Keep has met no copy.
func (r *round) dropIfKept(c *holding) {
	w := c.witness()
	if w == nil || c.keeping {
		return
	}
	id := copyID{w.Node, w.Holder}
	at := r.last.kept[id]
	switch {
	case r.since(at) < keptFor && w.Kept && !w.agent.At.Before(at) && !c.agent.At.Before(at):
		r.memory.kept[id] = at
		if !c.Kept {
			r.dropNow(c)
		}
	case !c.Kept:
		if !w.keeping {
			o := r.to(w.agent)
			o.Keep = append(o.Keep, w.Node)
		}
		r.memory.kept[id], r.pending = r.now, true
		r.to(c.agent)
	default:
		return // another aggregator relies on c
	}
	w.keeping = true
	c.markDropping()
}

func (r *round) dropNow(c *holding) {
	o := r.to(c.agent)
	o.Drop = append(o.Drop, c.Node)
	o.Hold = slices.DeleteFunc(o.Hold, func(h copies.Hold) bool { return h.Node == c.Node })
	c.markDropping()
}

func (c *holding) markDropping() {
	if !c.dropping {
		c.dropping = true
		c.agent.load -= c.Bytes
	}
}

// dropRejected drops the copies without a valid grant: at once if staying agents have the node's
// whole history, and otherwise after rejectedFor. An aggregator with a wrong clock rejects all grants
// for their age, so the holder's newest sample must confirm the time.
func (r *round) dropRejected() {
	for _, a := range r.agents {
		if !a.reachable || r.since(time.Unix(a.Newest, 0)).Abs() > maxSkew {
			continue
		}
		for _, node := range a.Rejected {
			since, known := r.last.rejected[copyID{node, a.Name}]
			if known && (r.since(since) >= rejectedFor || r.whollySafe(node)) {
				o := r.to(a)
				o.Drop = append(o.Drop, node)
			}
		}
	}
}

func (r *round) whollySafe(node string) bool {
	n := r.view.Register.Node(node)
	i, ok := slices.BinarySearchFunc(r.histories, node, func(h *history, node string) int { return cmp.Compare(h.node, node) })
	if !ok || n == nil {
		return false
	}
	safe, _ := r.histories[i].safe()
	return safe[samples].Contains(n.Periods.Within(r.histories[i].window))
}

func (r *round) rememberRejected() {
	for _, a := range r.agents {
		for _, node := range a.Rejected {
			id := copyID{node, a.Name}
			r.memory.rejected[id] = cmp.Or(r.last.rejected[id], r.now)
		}
	}
}

// renew renews the grants of wanted copies, and adds the time of expiry to the orders. Each agent
// gets orders once in [copies.RenewAfter], because one that has had none does not wait to be
// released.
func (r *round) renew() {
	retention := r.view.Register.Retention()
	for _, a := range r.agents {
		if !a.reachable {
			continue
		}
		due := func(c *holding, age time.Duration) bool {
			return c.exists() && !c.dropping && (c.wanted && r.since(c.Issued) >= age || c.Issued.Before(r.renewBefore))
		}
		// Renew younger grants in the same request, so that an agent's grants age together.
		if !a.Stopping && slices.ContainsFunc(a.holdings, func(c *holding) bool { return due(c, copies.RenewAfter) }) {
			o := r.to(a)
			fetching := o.Hold
			for _, c := range a.holdings {
				if due(c, copies.RenewAfter/2) && !slices.ContainsFunc(fetching, func(h copies.Hold) bool { return h.Node == c.Node }) {
					o.Hold = append(o.Hold, copies.Hold{Node: c.Node})
				}
			}
		}
		last := r.last.ordered[a.Name]
		if r.orders[a.Name] != nil || !a.Stopping && r.since(last) >= copies.RenewAfter {
			last = r.now
			if o := r.to(a); retention > 0 && len(a.Copies) > 0 {
				o.ExpireBefore = max(0, r.clock(a)-retention)
			}
		}
		if !a.Stopping {
			r.memory.ordered[a.Name] = last
		}
	}
}

// clock returns the time by which copies on a expire, in Unix seconds. It is the aggregator's time,
// but not later than the agent's newest sample, so that one wrong clock deletes nothing.
func (r *round) clock(a *agent) int64 { return min(r.now.Unix(), a.Newest) }
