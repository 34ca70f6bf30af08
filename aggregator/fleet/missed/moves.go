package missed

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const whyUnobserved = "the node went down while no aggregator ran, and the target may have been assigned to it"

// unobservedMisses returns a miss for each remote target, if the node went down while no aggregator ran, or together with the
// only one. The next aggregator has moved the node's targets without knowing which they were.
func (n *nodeCheck) unobservedMisses() (all []eval.Miss) {
	for _, p := range n.unobserved() {
		for _, t := range n.cfg.History.Remote() {
			m, selected := n.operation.MissOf(t.Outline)
			if !selected {
				continue
			}
			m.Why = whyUnobserved
			takeover := p.To + int64((t.Interval+targets.DeliveredWithin)/time.Second)
			for _, missed := range n.down.Within(period.Period{From: p.From, To: takeover}) {
				m.Add(n.operation, missed)
			}
			all = append(all, m)
		}
	}
	return all
}

// unobserved returns the time from each such failure, at the earliest, until the start of the next aggregator.
func (n *nodeCheck) unobserved() (all []period.Period) {
	if len(n.records.Breaks) == 0 {
		return nil
	}
	for _, down := range n.records.Down[n.node.Name()].Union(n.node.Deleted()) {
		earliest := down.From - targets.NoticeSeconds
		i := slices.IndexFunc(n.records.Breaks, func(b period.Period) bool { return b.From <= down.From && earliest < b.To })
		isRecorded := func(c eval.TargetChange) bool { return c.Moved && earliest <= c.At && c.At < down.To }
		if i >= 0 && !slices.ContainsFunc(n.records.Changes[n.node.Name()], isRecorded) {
			all = append(all, period.Period{From: earliest, To: n.records.Breaks[i].To})
		}
	}
	return all
}
