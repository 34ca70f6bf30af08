package register

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"
	"unique"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// All of these are in seconds.
const (
	// maxAhead is how far a reported period may end after the aggregator's present. It allows for
	// the newest slot and for clock skew. Later times are accepted once they have come.
	maxAhead = 5 * 60
	// maxRetention limits the retention that an agent can claim. No query covers more.
	maxRetention = 366 * 24 * 60 * 60
	// firstSample is how long after its start an agent may take its first sample.
	firstSample = 2 * 60
	// clockSkew is how far the clocks of two healthy members may differ.
	clockSkew = 30
	// seenElsewhere is how long another aggregator's sight of an agent keeps its period open.
	// It limits how often the two sides of a partition contradict each other in the store.
	seenElsewhere = 30 * 60
)

// A Ring is what a running agent has reported about its own node.
type Ring struct {
	// Periods are those of its samples, and Series those of its labelled series.
	Periods, Series period.Set
	// PowerLosses is the time for which it may have taken samples, and lost them with the power.
	PowerLosses period.Set
	// Sources names the sources of series that the process reads.
	Sources []string
	// Start is when the process started, in Unix seconds. Retention is in seconds.
	Start, Retention int64
}

// Sampled records the report of a node's agent, and opens the node's last period.
func (r *Register) Sampled(node string, ring Ring) {
	r.update(node, func(e *entry, now int64) {
		start := min(ring.Start, now)
		elapsed := period.Period{From: 1, To: now + maxAhead}
		e.series = e.series.Union(ring.Series.Within(elapsed))
		e.sources = e.sources.with(era{start, unique.Make(strings.Join(slices.Sorted(slices.Values(ring.Sources)), ",")).Value()})
		e.unsynced = e.unsynced.Union(ring.PowerLosses.Within(elapsed))
		have := ring.Periods.Within(elapsed)
		if len(have) == 0 {
			if e.open() && e.seen <= start+clockSkew { // the previous agent has taken its ring with it
				e.close(start)
			}
			return
		}
		bounds := have.Bounds()
		if e.open() {
			e.presumed = e.presumed.Union(span(e.end(), bounds.To))
		}
		// The ring's gaps are idle. So is the time before the first sample of a process, unless the
		// ring may have lost blocks of that time: the register has samples of it, or the period was
		// open. The stored entry of a running node lacks the samples since it was written.
		idle := bounds
		if e.sampled.Bounds().To <= start+firstSample && (!e.open() || bounds.From <= start+firstSample) {
			idle.From = min(idle.From, start)
		}
		for _, p := range e.presumed {
			if e.unreported && bounds.From < start && p.From < idle.From && idle.From <= p.From+firstSample {
				idle.From = p.From // the ring was inherited from an agent that did not report
			}
		}
		e.sampled = e.sampled.Union(have)
		e.idle = e.idle.Union(e.presumed.Within(idle).Subtract(e.unsynced)) // Only a holder can settle that time.
		retention := min(max(ring.Retention, 0), maxRetention)
		if e.retention != 0 && retention > e.retention {
			e.expired = max(e.expired, now-e.retention)
		}
		e.unreported, e.retention = false, retention
		e.see(now)
	})
}

// Running records that a node has had an agent since start, in Unix seconds, that does not report
// its ring.
func (r *Register) Running(node string, start int64) {
	r.update(node, func(e *entry, now int64) {
		from := min(start, now-1)
		if e.open() {
			from = min(from, e.end())
		}
		e.presumed, e.unreported = e.presumed.Union(span(from, now)), true
		e.see(now)
	})
}

// Gone closes a node's last period, because this aggregator has missed its agent since the given
// time. It does nothing if another aggregator has seen the agent since, as in a partition.
func (r *Register) Gone(node string, since time.Time) {
	r.update(node, func(e *entry, now int64) {
		if elsewhere := e.seen > since.Unix()+clockSkew && now-e.seen < seenElsewhere; e.open() && !elsewhere {
			e.close(now + 1) // includes a slot that begins in this second
		}
	})
}

// A Holding is a copy with a valid grant, as its holder has reported it.
type Holding struct {
	// Periods are those of its samples, and Series those of its labelled series.
	Periods, Series period.Set
	// Followed is set if the holder received every slot up to its last contact with the node.
	Followed bool
	// Holder is the time in which the holder was running.
	Holder period.Set
	// At is when the report was requested, and EvictedBefore is that of the copy, in Unix seconds.
	At, EvictedBefore int64
	// GrantAge is the age of the copy's grant, in seconds.
	GrantAge int64
	// Retention is the holder's, in seconds. It is used if the node's is unknown.
	Retention int64
}

// Held records a copy of a node. A holder is trusted less than the node's own agent. Its copy only
// settles presumed time, and adds time of which the register cannot have a record: before the
// register began, or of a node that has a recent grant and that no aggregator has recorded.
func (r *Register) Held(node string, h Holding) {
	r.update(node, func(e *entry, now int64) {
		unrecorded := period.Period{From: 1, To: r.since}
		if e.seen == 0 {
			if h.GrantAge < margin { // an older grant may be for a node whose entry has expired
				unrecorded.To = now + maxAhead
			}
			e.retention = cmp.Or(e.retention, min(max(h.Retention, 0), maxRetention))
		}
		e.series = e.series.Union(h.Series.Within(unrecorded))
		for _, p := range e.presumed {
			e.series = e.series.Union(h.Series.Within(p))
			// The holder may have the slot that ends at p.From and nothing after it.
			have := h.Periods.Within(period.Period{From: p.From - 1, To: p.To})
			if len(have) == 0 || e.unreported {
				continue
			}
			// The last slot may end after the departure was noticed.
			e.sampled = e.sampled.Union(h.Periods.Within(period.Period{From: p.From, To: p.To + clockSkew}))
			// The copy's end is the node's if the holder followed and outlived it, and has reported since.
			// A node that is cut off and never returns looks the same. Its later samples then count as lost only if an
			// aggregator has polled it since.
			end := have.Bounds().To
			final := h.At+1 >= p.To || e.idle.Contains(span(end, end+1))
			if final && h.Followed && h.Holder.Contains(span(end, end+1)) {
				e.idle = e.idle.Union(span(end, p.To))
				// [entry.powerLosses] omits only a loss that overlaps idle time, so extend one that the copy fills.
				if e.unsynced.Contains(span(end-1, end)) {
					e.unsynced = e.unsynced.Union(span(end, end+1))
				}
			}
		}
		if more := h.Periods.Within(unrecorded); !e.sampled.Contains(more) {
			e.sampled = e.sampled.Union(more)
		}
		e.copied, e.evicted = e.copied || len(h.Periods) > 0, max(e.evicted, min(h.EvictedBefore, now))
	})
}

// Skewed records that a node's clock was ahead by a duration during a period of the aggregator's clock. The
// duration may be negative.
func (r *Register) Skewed(node string, during period.Period, ahead time.Duration) {
	r.update(node, func(e *entry, now int64) {
		e.ahead = int64(ahead.Round(time.Second) / time.Second)
		stamped := period.Period{From: during.From + e.ahead, To: during.To + e.ahead}
		e.skewed = e.skewed.Union(period.Of(during, stamped).Within(period.Period{From: 1, To: now + r.retention}))
	})
}

// Describe records the facts of a node whose last period is open. created is that of its Node, in Unix seconds.
func (r *Register) Describe(node, address string, created int64, m Machine) {
	text, err := json.Marshal(m)
	if err != nil { // an amount is infinite
		return
	}
	machine := unique.Make(string(text)).Value()
	r.update(node, func(e *entry, now int64) {
		if !e.open() {
			return
		}
		// An aggregator of 52dc209 changes machine without the timeline.
		if previous := cmp.Or(e.machines.last().value, e.machine); previous != "" && previous != machine {
			from := now
			last := e.listed.last()
			known := last.value == isListed && last.from >= created
			if !known && created > max(e.machines.last().from, e.periods().Bounds().From) { // another Node has the name
				from = min(created, now)
			}
			e.machines = e.machines.with(era{value: previous}).with(era{from, machine})
		}
		e.machine, e.address = machine, address
		e.listed = e.listed.with(era{min(created, now), isListed})
	})
}

// Deleted records that a Node was deleted at a time, in Unix seconds.
func (r *Register) Deleted(node string, at int64) {
	r.update(node, func(e *entry, _ int64) { e.listed = e.listed.with(era{from: at}) })
}
