package placement

import (
	"cmp"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const (
	// stallAfter is the time without a new block after which a copy is ordered elsewhere. If the
	// holder reports an error, failAfter applies, which still allows it a few attempts.
	stallAfter, failAfter = 45 * time.Second, 15 * time.Second
	// retryAfter is the interval at which the order for a stalled copy is repeated.
	retryAfter = time.Minute
	// freshGrant is the age up to which a grant shows that another aggregator has just ordered
	// the transfer.
	freshGrant = 10 * time.Second
	// refusedFor is how long an agent that ignored a Hold is not chosen for that node again.
	refusedFor = 10 * time.Minute
	// maxSources limits the sources of one Hold.
	maxSources = 8
)

// A transfer is the memory of a copy that is not complete.
type transfer struct {
	holder string
	// exists is set once the holder has reported the copy, and had is what it reported last.
	exists bool
	had    stock
	// progressed is when the copy last gained a period, or got other sources.
	progressed time.Time
	// ordered is the time of the last Hold with sources, and from lists these.
	ordered time.Time
	from    []string
}

// track sets the state of a copy that is not complete, by its progress since the last round.
func (r *round) track(c *holding) {
	t := transfer{holder: c.Holder, progressed: r.now}
	earlier := r.last.transfers[c.Node]
	if i := slices.IndexFunc(earlier, func(t transfer) bool { return t.holder == c.Holder }); i >= 0 {
		t = earlier[i]
		gained := c.reported().combine(t.had, func(has, had period.Set) period.Set {
			if c.Following && len(had) > 0 { // new slots do not bring the missing blocks
				has = has.Within(period.Period{To: had.Bounds().To})
			}
			return has.Subtract(had)
		})
		if !gained.empty() {
			t.progressed = r.now
			r.memory.received[c.Holder] = r.now
		}
		// An agent runs only a few transfers at a time. One that waits for its turn reports no error.
		if received := r.last.received[c.Holder]; c.Error == "" && received.After(t.progressed) {
			t.progressed = received
		}
	}
	t.exists, t.had = c.exists(), c.reported()
	c.state, c.transfer = making, t
	refused := !t.exists && c.agent.At.After(t.ordered)
	if idle := r.since(t.progressed); refused || idle >= stallAfter || c.Error != "" && idle >= failAfter {
		c.state = stalled
	}
}

// continueTransfers gives the unfinished copies of a node the sources that they need.
func (r *round) continueTransfers(h *history) {
	r.restore(h)
	for _, c := range h.all() {
		if c.state != making && c.state != stalled {
			continue
		}
		if c.wanted && c.agent.reachable && !c.agent.Stopping {
			t, from := &c.transfer, h.sources(c.agent, c.lacks)
			switch {
			case len(from) == 0:
			case t.from == nil && r.since(c.Issued) < freshGrant && c.Error == "" && len(c.Reported) == 0:
				t.ordered, t.from = c.Issued, names(from)
			case t.from == nil || r.needsOther(c, from):
				t.progressed, c.state = r.now, making
				r.hold(c, from)
			case c.state == stalled && c.exists() && r.since(t.ordered) >= retryAfter:
				r.hold(c, from)
			}
		}
		r.account(c)
	}
}

// all returns the holdings, including the restored copy.
func (h *history) all() []*holding {
	if h.restored == nil {
		return h.holdings
	}
	return append(slices.Clip(h.holdings), h.restored)
}

// restore starts or tracks the copy on the node's own agent, if holders have periods that it lacks.
func (r *round) restore(h *history) {
	own := h.own
	if own == nil || own.Stopping || !own.reachable || own.Budget == 0 || slices.Contains(own.Rejected, h.node) {
		return
	}
	// Holders may have newer reports than the agent, and so slots that it has taken since. A
	// minute covers the slot that was under way.
	span := period.Period{To: register.Forever}
	if own.Newest == 0 {
		span.To = own.At.Add(-time.Minute).Unix()
	} else if own.RingFull {
		span.From = own.Ring[0].From
	}
	lacks := h.available.subtract(h.ownHas).subtract(stock{nil, own.Has(copies.States), own.Has(copies.Series)}).wantedBy(0, &own.Kinds)
	lacks[samples] = lacks[samples].Within(span)
	if h.restored != nil {
		lacks = lacks.wantedBy(h.restored.EvictedBefore, &h.restored.Kinds)
	}
	if lacks.empty() {
		return
	}
	if h.restored == nil && len(lacks[samples]) == 0 && h.count(func(c *holding) bool { return c.agent.At.Sub(own.At) > maxPause }) > 0 {
		// A new block of the change log may begin before the agent's last report.
		r.to(own)
		r.pending = true
		return
	}
	if h.restored == nil {
		h.add(own, &inventory.Copy{Node: h.node, Holder: h.node})
	}
	c := h.restored
	c.lacks, c.wanted = lacks, true
	r.track(c)
	if !c.exists() && r.since(c.transfer.ordered) >= retryAfter {
		c.transfer.from = nil
	}
}

// sources returns the agents from which to should fetch the periods that it lacks. The node's own
// agent comes first, and then the holders that add the most to it.
func (h *history) sources(to *agent, lacks stock) (from []*agent) {
	if h.own != nil && h.own != to {
		from, lacks = append(from, h.own), lacks.subtract(h.ownHas)
	}
	if lacks.empty() {
		return from
	}
	adds := func(c *holding) int64 { return lacks.intersect(c.has).seconds() }
	useful := slices.DeleteFunc(slices.Clone(h.holdings), func(c *holding) bool { return c.agent == to || adds(c) == 0 })
	slices.SortStableFunc(useful, func(a, b *holding) int {
		return cmp.Or(cmp.Compare(bit(!a.agent.reachable), bit(!b.agent.reachable)), cmp.Compare(adds(b), adds(a)), cmp.Compare(a.agent.giving, b.agent.giving))
	})
	for _, c := range useful[:min(len(useful), maxSources-len(from))] {
		from = append(from, c.agent)
	}
	return from
}

// needsOther reports whether the sources of the last Hold cannot complete c, and from has others.
func (r *round) needsOther(c *holding, from []*agent) bool {
	h, ordered := c.of, c.transfer.from
	if !slices.ContainsFunc(from, func(a *agent) bool { return !slices.Contains(ordered, a.Name) }) {
		return false
	}
	rest := c.lacks
	if h.own != nil && h.own != c.agent {
		if !slices.Contains(ordered, h.node) {
			return true
		}
		rest = rest.subtract(h.ownHas)
	}
	for _, source := range h.holdings {
		if slices.Contains(ordered, source.Holder) {
			rest = rest.subtract(source.has)
		}
	}
	return !rest.empty()
}

// hold orders the holder of c to fetch from the sources.
func (r *round) hold(c *holding, from []*agent) {
	c.transfer.ordered, c.transfer.from = r.now, names(from)
	o := r.to(c.agent)
	o.Hold = append(o.Hold, copies.Hold{Node: c.Node, From: c.transfer.from})
}

// account remembers an unfinished copy, adds it to the agents' loads, and polls its progress.
func (r *round) account(c *holding) {
	a := c.agent
	r.memory.transfers[c.Node] = append(r.memory.transfers[c.Node], c.transfer)
	switch {
	case !c.wanted:
	case c.state == stalled:
		a.troubled = true
	default:
		a.taking++
		if c != c.of.restored {
			a.load += max(0, c.of.size-c.Bytes)
			a.seriesLoad += max(0, c.of.seriesSize-c.SeriesBytes)
		}
		if from := c.transfer.from; len(from) > 0 && r.byName[from[0]] != nil {
			r.byName[from[0]].giving++
		}
		r.pending = true
		if a.reachable {
			r.to(a)
		}
		// What a follower lacks may be a gap in the ring that the agent has not reported yet.
		if own := c.of.own; c.Following && own != nil && own.reachable {
			r.to(own)
		}
	}
}

func names(agents []*agent) []string {
	names := make([]string, len(agents))
	for i, a := range agents {
		names[i] = a.Name
	}
	return names
}
