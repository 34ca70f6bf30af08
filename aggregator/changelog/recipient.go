package changelog

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

// A recipient is one process of an agent.
type recipient struct {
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
func (r *recipient) available(now time.Time) bool {
	return !r.busy && r.Capabilities.Has(roster.CanRecord) && !now.Before(r.retry)
}

// needsPartialUpdate reports whether an update is due for an agent that has confirmed a whole one.
func (r *recipient) needsPartialUpdate(d *delivery, now time.Time) bool {
	// A stopping agent gets each change at once, and one update in any case, which extends its watched time.
	if r.Stopping && (d.behind() || !r.flushed || r.err != nil) {
		return true
	}
	if d.behind() {
		return !now.Before(r.collected) || d.overstated()
	}
	return !now.Before(r.renew)
}

// agentStates returns those of the given agents that are alive, and those of them that have announced their stop.
func (s *Sender) agentStates(agents []string) (alive, stopping []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.recipients {
		if !slices.Contains(agents, r.Name) {
			continue
		}
		alive = append(alive, r.Name)
		if r.Stopping {
			stopping = append(stopping, r.Name)
		}
	}
	return alive, stopping
}

// startsOf returns when the process of each given agent started. It omits the agents that are not alive.
func (s *Sender) startsOf(agents []string) map[string]time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	starts := map[string]time.Time{}
	for _, r := range s.recipients {
		if slices.Contains(agents, r.Name) {
			starts[r.Name] = r.Start
		}
	}
	return starts
}
