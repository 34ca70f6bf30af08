package inventory

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A clock describes the clock of an agent at the time of a report.
type clock struct {
	// known is false for agents of 52dc209.
	known bool
	// ahead is its offset from this aggregator's clock. off is set if that is too large.
	ahead time.Duration
	off   bool
	// recorded is set if the offset is in the register. Otherwise, since is the earliest time at which the clock
	// may have gone wrong, in Unix seconds.
	recorded bool
	since    int64
}

// recordClock records the time since an agent's previous report in which its clock may have been off. It must be
// called before r replaces that report, with inv.mu held. A clock that is wrong only between two reports leaves
// no record.
func (inv *Inventory) recordClock(a *agent, r *report) {
	previous, c := a.report, &r.clock
	same := previous != nil && sameProcess(previous.from, r.from)
	started := min(startOf(r.from, r.at)-int64(c.ahead/time.Second), r.at.Unix())
	if previous != nil && previous.clock.recorded {
		until := r.at.Unix() + 1
		if !same {
			until = started
		}
		inv.register.Skewed(a.name, period.Period{From: previous.at.Unix(), To: until}, previous.clock.ahead)
	}
	switch {
	case !c.off:
		return
	case same && previous.clock.off && !previous.clock.recorded:
		c.since = previous.clock.since
	case same:
		c.since = previous.at.Unix()
	default:
		c.since = started
		if n := inv.View().Register.Node(a.name); n != nil { // An earlier aggregator may have seen the start.
			c.since = max(started, n.Skewed.Within(period.Period{To: r.at.Unix()}).Bounds().To)
		}
	}
	c.recorded = inv.outvoted(a, c.ahead)
	if c.recorded {
		inv.register.Skewed(a.name, period.Period{From: c.since, To: r.at.Unix() + 1}, c.ahead)
	}
}

// outvoted reports whether at least half of the other agents are known to agree with this aggregator's clock
// rather than with that of a. Otherwise the fault may be this aggregator's, and must not stay in the register.
// inv.mu must be held.
func (inv *Inventory) outvoted(a *agent, ahead time.Duration) bool {
	now, agreeing, others := time.Now(), 0, 0
	for _, other := range inv.agents {
		r := other.report
		if other == a || !other.alive || !other.canHold() || r != nil && !r.clock.known {
			continue
		}
		others++
		if r == nil {
			continue
		}
		// If this aggregator's clock was set since the report, it differs from the monotonic one.
		stepped := now.Round(0).Sub(r.at.Round(0)) - now.Sub(r.at)
		if (r.clock.ahead - stepped).Abs() < ahead.Abs()/2 {
			agreeing++
		}
	}
	return 2*agreeing >= others
}
