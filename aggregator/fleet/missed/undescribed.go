package missed

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// shortGap is the longest loss of a node's series that the series around it describe, in seconds. In a longer one,
// a target may have come and gone.
const shortGap = 2 * 60

// undescribed returns the time of the operation whose series were not served, and in which the node may have had any target.
func (n *nodeCheck) undescribed() period.Set {
	p := n.operation.Period()
	p.To = min(p.To, time.Now().Unix()+1)
	around := period.Period{From: p.From - shortGap, To: min(p.To+shortGap, time.Now().Unix()+1)}
	unserved := n.node.Recorded(around).Intersect(n.gaps).Subtract(n.down).Subtract(n.wasOff())
	if !n.hasReport {
		unserved = unserved.Union(n.node.Needed(p).Subtract(n.records.Complete).Subtract(n.down))
	} else {
		unserved = slices.DeleteFunc(unserved, func(q period.Period) bool { return q.To-q.From <= shortGap })
	}
	return unserved.Within(p).Subtract(period.Set{n.remembered})
}

// keepUndescribed removes from the coverage what concerns no selected target. lacksTargets is set if any is absent.
func (n *nodeCheck) keepUndescribed(lacksTargets bool) {
	c := n.covered
	undescribed := n.undescribed()
	var lost []coverage.Absence
	for _, a := range c.Lost {
		switch {
		case a.Why == coverage.Expired, a.Why == coverage.WrongClock && n.mayHaveTargets(period.Period{From: a.From, To: a.To}):
			lost = append(lost, a)
		case a.Why != coverage.WrongClock:
			lost = appendWithin(lost, a, undescribed)
		}
	}
	c.Lost = lost
	var uncollected []coverage.Absence
	for _, a := range c.Uncollected {
		uncollected = appendWithin(uncollected, a, undescribed)
	}
	c.Uncollected = uncollected
	if len(c.Missing) == 0 {
		return
	}
	m := c.Missing[0]
	// A holder's report is exact, however the request to the node has failed. A dying node may reset its connections.
	requestFailed := !n.hasReport && !m.Outcome.SuggestsDown()
	remains := len(undescribed) > 0 || (lacksTargets && requestFailed)
	if m.WrongClock {
		remains = n.mayHaveTargets(n.operation.Period())
	}
	if !remains {
		c.Missing = nil
		c.Answered++
	}
}

// mayHaveTargets reports whether the node may have had a selected target in a period.
func (n *nodeCheck) mayHaveTargets(p period.Period) bool {
	if n.remembered.Empty() || p.From < n.remembered.From {
		return true
	}
	return slices.ContainsFunc(n.recent, func(t history.Target) bool {
		m, selected := n.operation.MissOf(t.Outline)
		return selected && t.To > p.From && n.mayHaveSeries(n.operation, &m)
	})
}

// appendWithin appends the parts of an absence that lie in some time.
func appendWithin(all []coverage.Absence, a coverage.Absence, within period.Set) []coverage.Absence {
	for _, p := range within.Within(period.Period{From: a.From, To: a.To}) {
		a.From, a.To = p.From, p.To
		all = append(all, a)
	}
	return all
}
