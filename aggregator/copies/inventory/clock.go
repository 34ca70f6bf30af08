package inventory

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// recordClock records the time since an agent's previous report in which its clock may have been off. inv.mu
// must be held.
func (inv *Inventory) recordClock(a *agent, r *report) {
	previous := a.report
	if r.ahead == 0 && (previous == nil || previous.ahead == 0) || inv.ownClockIsOff(a) {
		return
	}
	started := min(startOf(r.from, r.at)-int64(r.ahead/time.Second), r.at.Unix())
	during := period.Period{From: started, To: r.at.Unix() + 1}
	same := previous != nil && sameProcess(previous.from, r.from)
	if same {
		during.From = previous.at.Unix()
	}
	if r.ahead != 0 {
		inv.register.Skewed(a.name, during, r.ahead)
	}
	if previous != nil && previous.ahead != 0 {
		if !same {
			during = period.Period{From: previous.at.Unix(), To: started}
		}
		if r.ahead == 0 || !same {
			inv.register.Skewed(a.name, during, previous.ahead)
		}
	}
}

// ownClockIsOff reports whether the clocks of most agents other than a are off too, or have not been seen yet.
// The fault may then be this aggregator's, and must not stay in the register. inv.mu must be held.
func (inv *Inventory) ownClockIsOff(a *agent) bool {
	right, others := 0, 0
	for _, other := range inv.agents {
		if other == a || !other.alive || !other.canHold() {
			continue
		}
		others++
		if other.report != nil && other.report.ahead == 0 {
			right++
		}
	}
	return 2*right < others
}
