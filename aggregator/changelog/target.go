package changelog

import (
	"slices"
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

// agentStates returns those of the given agents that are alive, and those of them that have announced their stop.
func (s *Sender) agentStates(agents []string) (alive, stopping []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.targets {
		if !slices.Contains(agents, t.Name) {
			continue
		}
		alive = append(alive, t.Name)
		if t.Stopping {
			stopping = append(stopping, t.Name)
		}
	}
	return alive, stopping
}

// startsOf returns when the process of each given agent started. It omits the agents that are not alive.
func (s *Sender) startsOf(agents []string) map[string]time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	starts := map[string]time.Time{}
	for _, t := range s.targets {
		if slices.Contains(agents, t.Name) {
			starts[t.Name] = t.Start
		}
	}
	return starts
}
