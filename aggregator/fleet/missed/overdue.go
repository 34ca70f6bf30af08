package missed

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// targetMisses returns a miss for each target of the history that the operation lacks, and that the report cannot have.
func (n *nodeCheck) targetMisses() (all []eval.Miss) {
	// Older records describe time whose series have expired.
	retained := period.Period{From: time.Now().Add(-n.cfg.Retention).Unix(), To: eval.Forever}
	add := func(t *history.Target, missed period.Set) {
		if len(missed.Within(n.operation.Period())) == 0 {
			return
		}
		m, selected := n.operation.MissOf(t.Outline)
		if !selected || (t.Guessed && !n.mayNeedGuessed(n.operation, t, &m)) {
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
	for _, t := range n.records.Targets[n.node.Name()] {
		add(&t, n.unscrapedTimeOf(&t).Within(retained))
	}
	for _, t := range n.recent {
		add(&t, n.unscrapedTimeOf(&t).Within(n.remembered))
	}
	_, withoutZeros := n.Outage(n.node)
	for _, t := range withoutZeros {
		add(&t, n.down.Within(t.Period))
	}
	return all
}

// unscrapedTimeOf returns the time in which a target was due and not scraped.
func (n *nodeCheck) unscrapedTimeOf(t *history.Target) period.Set {
	interval := int64(t.Interval / time.Second)
	if t.Refused {
		return period.Of(period.Period{From: t.From + interval, To: t.To}).Subtract(n.down)
	}
	if t.Remote {
		return n.unscrapedTimeOfRemote(*t)
	}
	var all []period.Period
	for _, gap := range n.gaps {
		for _, p := range period.Of(gap).Subtract(n.down) {
			all = append(all, n.overdueIn(t, p, gap.To != eval.Forever && p.To == gap.To))
		}
	}
	return period.Of(all...)
}

// unscrapedTimeOfRemote is like unscrapedTimeOf for a remote target, which is missing even while its agent's node is down.
func (n *nodeCheck) unscrapedTimeOfRemote(t history.Target) period.Set {
	instance := targets.InstanceOf(t.Labels)
	hasMoved := slices.ContainsFunc(n.records.Changes[n.node.Name()], func(c eval.TargetChange) bool {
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
			all = append(all, n.overdueIn(&t, gap, gap.To != eval.Forever))
			all = append(all, n.down.Within(gap).Within(t.Period)...)
		}
	}
	return period.Of(all...)
}

// overdueIn returns the time in which a target was overdue because of a gap, unless its series show that. The result may be
// empty. resumed is set if scraping has resumed at the end of the gap.
func (n *nodeCheck) overdueIn(t *history.Target, gap period.Period, resumed bool) period.Period {
	interval := int64(t.Interval / time.Second)
	since := max(t.From, gap.From)
	// If the agent has scraped the target before FirstScrape after all, the miss is a few seconds too long at both ends.
	beganJustBefore := t.From <= gap.From && gap.From < t.FirstScrape
	if beganJustBefore && gap.To-gap.From > targets.ShortPauseSeconds {
		since = t.From
	} else if n.hasSeriesAround(t, gap, resumed) {
		return period.Period{}
	}
	missed := period.Period{From: since + interval + int64(targets.Grace/time.Second), To: min(t.To, gap.To)}
	outlastsGap := resumed && t.To+targets.CatchUpSeconds >= gap.To
	if outlastsGap && !missed.Empty() {
		missed.To = gap.To + targets.CatchUpSeconds
	}
	return missed
}

// hasSeriesAround reports whether the stored series of a target show what a gap has done to the operation. resumed is set
// if scraping has resumed at the end of the gap.
func (n *nodeCheck) hasSeriesAround(t *history.Target, gap period.Period, resumed bool) bool {
	before := gap.From > 0 && t.From <= gap.From
	after := resumed && t.To+int64(labelled.ScrapeSlot/time.Second) >= gap.To // A record ends when the agent joins.
	if p := n.operation.Period(); n.operation.IsListing() {
		return (before && gap.From > p.From) || (after && gap.To < p.To)
	}
	return before && after
}
