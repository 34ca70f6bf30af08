package changelog

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

// A target is one process of an agent.
type target struct {
	roster.Member
	busy bool
	// flushed is set once an update has begun after the agent announced its stop.
	flushed bool
	// retry is the earliest time of the next update after a failure. After a success, changes are sent from the
	// time collected, and an empty update from the time renew.
	retry, collected, renew time.Time
	backoff                 backoff
	err                     error // of the last update
}

// available reports whether an update to the agent may begin.
func (t *target) available(now time.Time) bool {
	return !t.busy && t.Capabilities.Has(roster.CanRecord) && !now.Before(t.retry)
}

// needsPartialUpdate reports whether an update is due for an agent that has confirmed a whole one.
func (t *target) needsPartialUpdate(d *delivery, now time.Time) bool {
	// A stopping agent gets each change at once, and one update in any case, which extends its watched time.
	if t.Stopping && (d.behind() || !t.flushed || t.err != nil) {
		return true
	}
	if d.behind() {
		return !now.Before(t.collected) || d.overstated()
	}
	return !now.Before(t.renew)
}
