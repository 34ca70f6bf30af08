package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// catchUpWithin is how long a new agent takes to begin its overdue scrapes, in seconds. It spreads them over two.
const catchUpWithin = 3

// restartWithin is the longest gap of an agent that only restarts, in seconds. In a longer one, a target whose first
// scrape may have been due in it counts as never scraped.
const restartWithin = 20

// installWithin is how long after a node's first data the aggregators of a new installation may start, in seconds.
// No scrape is due before that. This also excuses a node that joins at the end of an outage of all aggregators.
const installWithin = 90

// The reasons for absent targets, unless a record or a marker has one.
const (
	whyNoAgent    = "no agent was scraping the node"
	whyNoResponse = "the node's agent did not respond"
	whyUnsaved    = "the node went down, and may have lost its last scrape"
	whyPowerLoss  = "the node lost power or was reset, so its last scrapes may be lost, and no agent was scraping it afterwards"
	whyOff        = "scraping was off; turn on the component scrape"
)

// WhyHidden is the reason for an absent target that the caller may not see.
const WhyHidden = "a target of another namespace, which may have series of yours, was not scraped"

// A nodeScrapes narrows what an operation lacks of one node to the scrapes that could have changed its result.
//
// The node's report shows the targets that have series around a gap, and the history of targets shows the others.
// Only for time that neither describes does the whole node remain missing.
type nodeScrapes struct {
	*scrapes
	operation *eval.Operation
	from      *nodeQuery
	// covered is the coverage of the node alone.
	covered *coverage.Coverage
	// report is nil if no agent has delivered. gaps and down are those of the report, or else assumed.
	report     *eval.Scrapes
	gaps, down period.Set
	// withoutZeros has the targets that the node's outage omits.
	withoutZeros []history.Target
	// recent has all the node's targets of the period remembered.
	recent     []history.Target
	remembered period.Period
}

// narrow changes the coverage. misses are those of the report.
func (n *nodeScrapes) narrow(misses []eval.Miss) {
	if len(n.gaps)+len(misses)+len(n.Targets[n.from.node])+len(n.covered.Missing)+len(n.covered.Lost) == 0 {
		n.covered.Uncollected = nil
		return
	}
	n.recent, n.remembered = n.fleet.Targets.Recent(n.from.node)
	var absences []coverage.Absence
	for _, m := range slices.Concat(misses, n.targetMisses(), n.unobservedMisses()) {
		absences = append(absences, n.absencesOf(m)...)
	}
	n.keepUndescribed(len(absences) > 0)
	n.add(absences)
}

// addRefused adds only the refused targets to the coverage. That suffices beside one that reports each gap.
func (n *nodeScrapes) addRefused() {
	for _, m := range n.targetMisses() {
		n.add(n.absencesOf(m))
	}
}

// add adds absences to the coverage, and counts the node if they are its first.
func (n *nodeScrapes) add(absences []coverage.Absence) {
	c := n.covered
	c.Uncollected = append(c.Uncollected, absences...)
	if len(absences) > 0 && c.Expected == 0 {
		c.Expected++
		c.Answered++
		c.Nodes = append(c.Nodes, n.from.node)
	}
}

// targetMisses returns a miss for each target of the history that the operation lacks, and that the report cannot have.
func (n *nodeScrapes) targetMisses() (all []eval.Miss) {
	// Older records describe time whose series have expired.
	retained := period.Period{From: time.Now().Add(-n.fleet.Retention()).Unix(), To: eval.Forever}
	add := func(t *history.Target, missed period.Set) {
		if len(missed.Within(n.operation.Period())) == 0 {
			return
		}
		m, selected := n.operation.MissOf(t.Outline)
		if !selected {
			return
		}
		if t.Refused {
			m.Why = t.Why
		}
		for _, p := range missed {
			m.Add(n.operation, p)
		}
		all = append(all, m)
	}
	for _, t := range n.Targets[n.from.node] {
		add(&t, n.missedOf(&t).Within(retained))
	}
	for _, t := range n.recent {
		add(&t, n.missedOf(&t).Within(n.remembered))
	}
	for _, t := range n.withoutZeros {
		add(&t, n.down.Within(t.Period))
	}
	return all
}

// missedOf returns the time in which a target was due and not scraped.
func (n *nodeScrapes) missedOf(t *history.Target) period.Set {
	interval := int64(t.Interval / time.Second)
	if t.Refused {
		return period.Of(period.Period{From: t.From + interval, To: t.To}).Subtract(n.down)
	}
	if t.Remote {
		return n.missedOfRemote(*t)
	}
	var all []period.Period
	for _, gap := range n.gaps {
		for _, p := range period.Of(gap).Subtract(n.down) {
			all = append(all, n.missedIn(t, p, gap.To != eval.Forever && p.To == gap.To))
		}
	}
	return period.Of(all...)
}

// missedOfRemote is like missedOf for a remote target, which is missing even while its agent's node is down.
func (n *nodeScrapes) missedOfRemote(t history.Target) period.Set {
	instance := targets.InstanceOf(t.Labels)
	hasMoved := slices.ContainsFunc(n.Changes[n.from.node], func(c eval.TargetChange) bool {
		return c.Moved && c.Instance == instance && t.To-1 <= c.At && c.At <= t.To
	})
	if hasMoved { // Another agent has scraped it by then.
		t.To += int64((t.Interval + targets.DeliveredWithin) / time.Second)
	}
	var all []period.Period
	for _, gap := range n.gaps {
		// The node finds the move of a series by its instance.
		isInReport := hasMoved && t.Fixed == targets.FixedAll && t.FirstScrape < gap.From
		if !isInReport {
			all = append(all, n.missedIn(&t, gap, gap.To != eval.Forever))
			all = append(all, n.down.Within(gap).Within(t.Period)...)
		}
	}
	return period.Of(all...)
}

// missedIn returns the time in which a target was overdue because of a gap, unless its series show that. The result may be
// empty. resumed is set if scraping has resumed at the end of the gap.
func (n *nodeScrapes) missedIn(t *history.Target, gap period.Period, resumed bool) period.Period {
	interval := int64(t.Interval / time.Second)
	since := max(t.From, gap.From)
	beganJustBefore := t.From <= gap.From && gap.From < t.FirstScrape
	if beganJustBefore && gap.To-gap.From > restartWithin {
		since = t.From
	} else if n.hasSeriesAround(t, gap, resumed) {
		return period.Period{}
	}
	missed := period.Period{From: since + interval + int64(eval.Grace/time.Second), To: min(t.To, gap.To)}
	outlastsGap := resumed && t.To+catchUpWithin >= gap.To
	if outlastsGap && !missed.Empty() {
		missed.To = gap.To + catchUpWithin
	}
	return missed
}

// hasSeriesAround reports whether the stored series of a target show what a gap has done to the operation. resumed is set
// if scraping has resumed at the end of the gap.
func (n *nodeScrapes) hasSeriesAround(t *history.Target, gap period.Period, resumed bool) bool {
	before := gap.From > 0 && t.From <= gap.From
	after := resumed && t.To+int64(labelled.ScrapeSlot/time.Second) >= gap.To // A record ends when the agent joins.
	if p := n.operation.Period(); n.operation.IsListing() {
		return before && gap.From > p.From || after && gap.To < p.To
	}
	return before && after
}

// absencesOf returns the absences of a miss, as far as the caller may see them.
func (n *nodeScrapes) absencesOf(m eval.Miss) (all []coverage.Absence) {
	o := n.operation
	why := cmp.Or(m.Why, n.whyUnscraped())
	if why == whyNoAgent && n.followsPowerLoss(&m) {
		why = whyPowerLoss
	}
	if presumed := n.unrecorded(m.Presumed); len(presumed) > 0 {
		if m.Why == "" && len(m.Lacking)+len(m.Slight) == 0 && n.wasOff().Contains(presumed) {
			why = whyOff
		}
		for _, p := range presumed {
			m.Add(o, p)
		}
	}
	if !n.mayHaveSeries(n.operation, &m) {
		return nil
	}
	isSlight := m.Why == "" && n.isGoneForGood() || n.isUnlikely(o, &m)
	if hidden := m.Target != coverage.AnyTarget() && !o.Scope.Has(m.Namespace); hidden {
		if !m.OtherNamespaces {
			return nil
		}
		m.Target, why = coverage.AnyTarget(), WhyHidden
	}
	a := coverage.Absence{Source: string(labelled.Scrape), Node: n.from.node, Target: m.Target, Why: why}
	if missing := n.covered.Missing; why == whyNoResponse && len(missing) > 0 && !isOutage(missing[0].Outcome) {
		a.Err = cmp.Or(missing[0].Err, string(missing[0].Outcome))
	}
	for _, p := range m.Lacking {
		a.From, a.To = p.From, p.To
		a.Slight = isSlight
		all = append(all, a)
	}
	for _, p := range m.Slight.Subtract(m.Lacking) {
		a.From, a.To = p.From, p.To
		a.Slight = true
		a.Why = why
		if m.Why == "" && why != WhyHidden && n.precedesDeath(p) {
			a.Why = whyUnsaved
		}
		all = append(all, a)
	}
	return all
}

// followsPowerLoss reports whether each period of a miss overlaps the time that a power loss may have taken.
func (n *nodeScrapes) followsPowerLoss(m *eval.Miss) bool {
	unsynced := n.from.replicas.Unsynced(n.fleet.Resolution)
	missed := m.Lacking.Union(m.Slight)
	return len(missed) > 0 && !slices.ContainsFunc(missed, func(p period.Period) bool { return len(unsynced.Within(p)) == 0 })
}

// precedesDeath reports whether a period lies in the last slot before the node went down.
func (n *nodeScrapes) precedesDeath(p period.Period) bool {
	slot := int64(labelled.ScrapeSlot / time.Second)
	return slices.ContainsFunc(n.down, func(down period.Period) bool { return down.From-slot <= p.From && p.To <= down.From })
}

// whyUnscraped returns the reason for the node's gaps.
func (n *nodeScrapes) whyUnscraped() string {
	for _, t := range slices.Backward(n.Targets[n.from.node]) {
		if !t.Refused && t.Why != "" && t.To > n.operation.Period().From {
			return t.Why
		}
	}
	if len(n.covered.Missing) > 0 {
		return whyNoResponse
	}
	return whyNoAgent
}

// isGoneForGood reports whether the node's series went with it, because it has no copy. An autoscaler would otherwise
// stop for the length of its window.
func (n *nodeScrapes) isGoneForGood() bool {
	end := n.operation.Period().To
	isDown := n.down.Contains(period.Set{{From: end - 1, To: end}})
	isLost := len(n.covered.Lost) > 0 && len(n.covered.Missing) == 0
	return n.report == nil && (isDown || isLost)
}

// unrecorded returns the part of some time, since the node's first data, of which the history has no records.
func (n *nodeScrapes) unrecorded(presumed period.Set) period.Set {
	if len(presumed) == 0 {
		return nil
	}
	recorded := n.from.replicas.Recorded(period.Period{To: eval.Forever})
	if len(recorded) == 0 {
		return nil
	}
	since := recorded[0].From
	if first := n.Complete.Within(period.Period{From: since, To: since + installWithin}); len(first) > 0 {
		since = first[0].From
	}
	presumed = presumed.Within(period.Period{From: since, To: eval.Forever}).Subtract(n.Complete)
	if n.operation.Optional {
		return presumed.Subtract(n.wasOff())
	}
	return presumed
}

func (n *nodeScrapes) wasOff() period.Set { return n.from.replicas.Disabled(string(labelled.Scrape)) }

// isOutage reports whether an outcome suggests that the agent is down, rather than that the request has failed.
func isOutage(o coverage.Outcome) bool {
	return o == coverage.Dead || o == coverage.NotInRoster || o == coverage.Timeout || o == coverage.Refused
}
