package register

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// maxPeriods limits each set of an entry. An agent with a gap after every block has 96 in a day.
const maxPeriods = 256

// isListed is the value of the timeline entry.listed while the Node exists.
const isListed = "listed"

// An entry is the state of one node name. Times are in Unix seconds.
type entry struct {
	// See the package comment. These are by the agent's clock.
	sampled, presumed, idle period.Set
	// seen is when an aggregator last saw the agent run, and gone when one noticed that it was
	// gone. They are by the aggregators' clocks, so the agent's clock cannot keep a period open.
	// seen is 0 if the node is known only from copies.
	seen, gone int64
	// In a merge, these come from the entry that was seen last.
	unreported bool
	retention  int64  // seconds; 0 if unknown
	machine    string // a Machine as JSON, or empty
	address    string

	copied  bool
	evicted int64
	// expired is the time before which history had expired when the retention was last raised, or 0.
	expired int64

	// series is the time without samples for which the node has labelled series.
	series period.Set
	// sources has the sorted names of the sources that were on, joined by commas. machines has the values of
	// machine, if that has changed.
	sources, machines timeline
	// listed has the value isListed while the Node exists, and is empty otherwise.
	listed timeline
	// skewed is the time whose data a wrong clock has affected, and ahead its last offset in seconds.
	skewed period.Set
	ahead  int64
	// unsynced has the [Ring.PowerLosses] of all reports.
	unsynced period.Set
}

func (e *entry) open() bool { return e.seen > e.gone }

// end returns the time up to which the entry accounts for the node, or 0 if the entry is empty.
func (e *entry) end() int64 { return max(e.sampled.Bounds().To, e.presumed.Bounds().To) }

// last is like end, but includes all that is known about the node.
func (e *entry) last() int64 { return max(e.end(), e.series.Bounds().To, e.skewed.Bounds().To) }

// periods returns the value of [Node.Periods].
func (e *entry) periods() period.Set {
	all := e.sampled
	if unsure := e.presumed.Subtract(e.idle); len(unsure) > 0 {
		all = all.Union(unsure)
	}
	if e.open() {
		all = all.Union(span(e.end(), Forever))
	}
	return all
}

// see opens the last period. It does so even if the aggregator that closed it has a faster clock.
func (e *entry) see(now int64) { e.seen = max(e.seen, e.gone+1, now) }

// close ends the last period at a time when the agent was gone.
func (e *entry) close(at int64) {
	e.presumed, e.gone = e.presumed.Union(span(e.end(), at)), max(e.seen, at)
}

// merge returns the union of two entries of one node. The order does not matter.
func merge(a, b entry) entry {
	if cmp.Or(cmp.Compare(a.seen, b.seen), cmp.Compare(a.retention, b.retention), cmp.Compare(a.machine, b.machine), cmp.Compare(a.address, b.address)) < 0 {
		a, b = b, a
	}
	m := a
	m.sampled, m.presumed, m.idle = a.sampled.Union(b.sampled), a.presumed.Union(b.presumed), a.idle.Union(b.idle)
	if b.open() {
		// If the later entry was made without the earlier one, no aggregator has closed the open period.
		end := b.end()
		if later := a.sampled.Union(a.presumed).Within(period.Period{From: end - 1, To: Forever}); len(later) > 0 {
			m.presumed = m.presumed.Union(span(end, later[0].From))
		}
	}
	m.gone, m.copied, m.evicted = max(a.gone, b.gone), a.copied || b.copied, max(a.evicted, b.evicted)
	m.retention, m.machine, m.address = cmp.Or(a.retention, b.retention), cmp.Or(a.machine, b.machine), cmp.Or(a.address, b.address)
	m.expired = max(a.expired, b.expired)
	m.series, m.skewed = a.series.Union(b.series), a.skewed.Union(b.skewed)
	m.sources, m.machines = a.sources.union(b.sources), a.machines.union(b.machines)
	m.unsynced = a.unsynced.Union(b.unsynced)
	m.listed = a.listed.union(b.listed)
	if cmp.Or(cmp.Compare(a.skewed.Bounds().To, b.skewed.Bounds().To), cmp.Compare(a.ahead, b.ahead)) < 0 {
		m.ahead = b.ahead
	}
	m.unreported = a.unreported && (b.unreported || a.seen > b.seen)
	return m
}

// trimmed returns e without redundant periods, and without those before horizon. An open entry
// keeps its last second, because the stored one is not updated while the agent runs.
func (e entry) trimmed(horizon int64) entry {
	if e.open() {
		horizon = min(horizon, e.end()-1)
	}
	kept := period.Period{From: horizon, To: Forever}
	e.sampled = bounded(e.sampled.Within(kept))
	e.presumed = bounded(e.presumed.Within(kept).Subtract(e.sampled))
	e.idle = e.idle.Intersect(e.presumed)
	e.idle = e.idle[max(0, len(e.idle)-maxPeriods):]
	e.series = e.series.Within(kept).Subtract(e.sampled)
	e.series = e.series[max(0, len(e.series)-maxPeriods):]
	e.unsynced = e.unsynced.Within(kept)
	e.unsynced = e.unsynced[max(0, len(e.unsynced)-maxPeriods):]
	e.skewed = bounded(e.skewed.Within(kept))
	e.sources, e.machines = e.sources.since(horizon), e.machines.since(horizon)
	e.listed = e.listed.since(horizon)
	return e
}

// equivalent reports whether two trimmed entries lead to the same query results. Only a difference
// is worth a write.
func equivalent(a, b *entry, horizon int64) bool {
	kept := period.Period{From: horizon, To: Forever}
	return a.unreported == b.unreported && a.retention == b.retention && a.machine == b.machine && a.address == b.address &&
		a.copied == b.copied && (a.evicted > 0) == (b.evicted > 0) && (a.expired > 0) == (b.expired > 0) &&
		slices.Equal(a.periods().Within(kept), b.periods().Within(kept)) &&
		slices.Equal(a.unsampled().Within(kept), b.unsampled().Within(kept)) && slices.Equal(a.skewed.Within(kept), b.skewed.Within(kept)) &&
		slices.Equal(a.powerLosses().Within(kept), b.powerLosses().Within(kept)) &&
		a.sources.equalSince(b.sources, horizon) && a.machines.equalSince(b.machines, horizon) && a.listed.equalSince(b.listed, horizon)
}

// powerLosses returns the value of [Node.PowerLosses].
func (e *entry) powerLosses() period.Set {
	if len(e.unsynced) == 0 {
		return nil
	}
	// A holder that has outlived the node makes such time idle. So does an aggregator of ddd9cfb, and the loss is then a gap.
	hasEnd := func(p period.Period) bool { return len(e.idle.Within(p)) > 0 }
	return slices.DeleteFunc(slices.Clone(e.unsynced), hasEnd).Intersect(e.periods())
}

// readingLead is how long before an agent's start the period of its first reading may begin, in seconds. That
// period is aligned with the source's interval. With a longer interval, too much may be reported as lost.
const readingLead = 60

// unsampled returns the value of [Node.Unsampled].
func (e *entry) unsampled() period.Set {
	if len(e.series) == 0 {
		return nil
	}
	unsampled := e.series.Subtract(e.periods())
	// Omit the lead of the first recorded agent, unless older time shows that another agent preceded it.
	if len(e.sources) > 0 && unsampled.Bounds().From >= e.sources[0].from-readingLead {
		return unsampled.Within(period.Period{From: e.sources[0].from, To: Forever})
	}
	return unsampled
}

// bounded fills the oldest gaps of s until it has at most maxPeriods. That can only report too much
// as lost.
func bounded(s period.Set) period.Set {
	if len(s) <= maxPeriods {
		return s
	}
	return s.Union(span(s[0].From, s[len(s)-maxPeriods].To))
}

func span(from, to int64) period.Set { return period.Of(period.Period{From: from, To: to}) }
