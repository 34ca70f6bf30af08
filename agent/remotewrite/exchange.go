package remotewrite

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
)

// An assignment is a request of the aggregator that exports, whose key the agent has accepted.
type assignment struct {
	delegation.Request
	withRules bool
}

// assignments holds the last assignment. It is safe for concurrent use.
type assignments struct {
	// hasRules has the keys that fit the agent's settings.
	hasRules map[string]bool
	last     atomic.Pointer[assignment]
}

func newAssignments(cfg *remotewrite.Config, namespaces []string) *assignments {
	a := &assignments{hasRules: map[string]bool{}}
	for _, withRules := range []bool{false, true} {
		a.hasRules[delegation.Key(cfg.Destination(), namespaces, withRules)] = withRules
	}
	return a
}

func (a *assignments) accept(r delegation.Request) {
	withRules, fits := a.hasRules[r.Key]
	if fits {
		r.Unchanged = period.Of(r.Unchanged...) // It comes from the network.
		a.last.Store(&assignment{r, withRules})
	}
}

// Exchange accepts an aggregator's request, and reports on the sending. It never waits for the disk or the store.
func (s *Sender) Exchange(r delegation.Request) delegation.Report {
	if s.invalid != nil {
		return delegation.Report{Error: joined(s.invalid)}
	}
	s.assignments.accept(r)
	var report delegation.Report
	if a := s.assignments.last.Load(); a != nil {
		report.Key = a.Key
		report.Claims = map[delegation.Job]delegation.Claim{}
	}
	err := s.summary.Trouble()
	_, report.BacklogSeconds = s.summary.Position()
	for _, name := range slices.Sorted(maps.Keys(s.followers)) {
		f := s.followers[name]
		sent, backlog := f.Position()
		err = cmp.Or(err, f.Trouble())
		report.BacklogSeconds = max(report.BacklogSeconds, backlog)
		if report.Key != "" && f.job != nil && f.job.isClaimed() && !f.CannotRead() {
			report.Claims[f.job.job] = f.job.claim(sent)
		}
	}
	if err != nil {
		report.Error = err.Error()
	}
	return report
}
