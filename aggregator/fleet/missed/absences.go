package missed

import (
	"cmp"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// The reasons for absent targets, unless a record or a marker has one.
const (
	whyNoAgent    = "no agent was scraping the node"
	whyNoResponse = "the node's agent did not respond"
	whyUnsaved    = "the node went down, and may have lost its last scrape"
	whyPowerLoss  = "the node lost power or was reset, so its last scrapes may be lost, and no agent was scraping it afterwards"
	whyOff        = "scraping was off; set the Helm value scrape.enabled"
)

// WhyHidden is the reason for an absent target that the caller may not see.
const WhyHidden = "a target of another namespace, which may have series of yours, was not scraped"

// WhyShared is the reason for an absent target that may have series of a share. The caller may not see that target.
const WhyShared = "a target whose series are shared with you was not scraped"

// absencesOf returns the absences of a miss, as far as the caller may see them.
func (n *nodeCheck) absencesOf(m eval.Miss) (all []coverage.Absence) {
	o := n.operation
	why := cmp.Or(m.Why, n.whyUnscraped())
	if why == whyNoAgent && n.followsPowerLoss(&m) {
		why = whyPowerLoss
	}
	if presumed := n.unrecorded(m.Presumed); len(presumed) > 0 {
		isOnlyPresumed := len(m.Lacking) == 0 && len(m.Slight) == 0
		if m.Why == "" && isOnlyPresumed && n.wasOff().Contains(presumed) {
			why = whyOff
		}
		for _, p := range presumed {
			m.Add(o, p)
		}
	}
	if !n.mayHaveSeries(n.operation, &m) {
		return nil
	}
	isInGap := m.Why == ""
	isSlight := (isInGap && n.isGoneForGood()) || n.isUnlikely(o, &m)
	if hidden := m.Target != coverage.AnyTarget() && !o.Scope.Has(m.Namespace); hidden {
		if !m.OtherNamespaces {
			return nil
		}
		m.Target, why = coverage.AnyTarget(), WhyHidden
	}
	a := coverage.Absence{Source: string(labelled.Scrape), Node: n.node.Name(), Target: m.Target, Why: why}
	if why == whyNoResponse {
		a.Err = n.requestError()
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
		if isInGap && why != WhyHidden && n.precedesDeath(p) {
			a.Why = whyUnsaved
		}
		all = append(all, a)
	}
	return all
}

// requestError describes why the request to the node has failed. It is empty if the agent only seems to be down.
func (n *nodeCheck) requestError() string {
	missing := n.covered.Missing
	if len(missing) == 0 || missing[0].Outcome.SuggestsDown() {
		return ""
	}
	return cmp.Or(missing[0].Err, string(missing[0].Outcome))
}

// followsPowerLoss reports whether each period of a miss overlaps the time that a power loss may have taken.
func (n *nodeCheck) followsPowerLoss(m *eval.Miss) bool {
	unsynced := n.node.Unsynced(n.cfg.Resolution)
	missed := m.Lacking.Union(m.Slight)
	return len(missed) > 0 && !slices.ContainsFunc(missed, func(p period.Period) bool { return len(unsynced.Within(p)) == 0 })
}

// precedesDeath reports whether a period lies in the last slot before the node went down.
func (n *nodeCheck) precedesDeath(p period.Period) bool {
	slot := int64(labelled.ScrapeSlot / time.Second)
	return slices.ContainsFunc(n.down, func(down period.Period) bool { return down.From-slot <= p.From && p.To <= down.From })
}

// whyUnscraped returns the reason for the node's gaps.
func (n *nodeCheck) whyUnscraped() string {
	for _, t := range slices.Backward(n.records.Targets[n.node.Name()]) {
		explainsGap := !t.Refused && t.Why != ""
		if explainsGap && t.To > n.operation.Period().From {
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
func (n *nodeCheck) isGoneForGood() bool {
	end := n.operation.Period().To
	isDown := n.down.Contains(period.Set{{From: end - 1, To: end}})
	isLost := len(n.covered.Lost) > 0 && len(n.covered.Missing) == 0
	return !n.hasReport && (isDown || isLost)
}

// unrecorded returns the part of some time, since the node's first data, of which the history has no records.
func (n *nodeCheck) unrecorded(presumed period.Set) period.Set {
	if len(presumed) == 0 {
		return nil
	}
	recorded := n.node.Recorded(period.Period{To: eval.Forever})
	if len(recorded) == 0 {
		return nil
	}
	since := recorded[0].From
	if first := n.records.Complete.Within(period.Period{From: since, To: since + targets.InstallSeconds}); len(first) > 0 {
		since = first[0].From
	}
	presumed = presumed.Within(period.Period{From: since, To: eval.Forever}).Subtract(n.records.Complete)
	if n.operation.Optional {
		return presumed.Subtract(n.wasOff())
	}
	return presumed
}

func (n *nodeCheck) wasOff() period.Set { return n.node.Disabled(string(labelled.Scrape)) }
