package running

import (
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// controllers finds out whether the controllers of workloads act. They do not if a status lags behind its object or its
// pods, and no status has changed since. One workload that its controller cannot handle, as when its ControllerRevision is
// refused, is therefore enough only in a cluster without any other activity.
type controllers struct {
	statuses map[state.Ref]trackedStatus
	// acted is the last change of a status, and stalled the last census that has found the problem, in Unix seconds.
	acted, stalled int64
}

type trackedStatus struct {
	health.Status
	// lagging is since when the status has lagged, in Unix seconds, or 0.
	lagging int64
}

func (s *controllers) find(c *census) []suspect {
	s.follow(c)
	w, since := s.longestLag()
	p := about(state.Ref{}, problems.ControllersStalled, problems.Critical, max(since, s.acted),
		"The controllers of Kubernetes are not acting. Pods are not replaced, rollouts and CronJobs do not run, and lost nodes still look ready.")
	p.Message = "The status of " + describe(w) + " is outdated."
	switch {
	case since != 0 && c.now-p.Since >= patience:
		s.stalled = c.now
		return []suspect{{Problem: p, isDue: true, isInaction: true}}
	case s.stalled > s.acted: // The evidence is gone, but nothing shows a recovery.
		return []suspect{{Problem: p, isUndecided: true}}
	case since != 0:
		return []suspect{{Problem: p}}
	}
	return nil
}

// longestLag returns the workload whose status has lagged longest, and since when. That is 0 if none lags.
func (s *controllers) longestLag() (longest state.Ref, since int64) {
	for w, status := range s.statuses {
		isFirst := since == 0 || status.lagging < since || (status.lagging == since && w.Compare(longest) < 0)
		if status.lagging != 0 && isFirst {
			longest = w
			since = status.lagging
		}
	}
	return longest, since
}

func (s *controllers) follow(c *census) {
	next := make(map[state.Ref]trackedStatus, len(c.workloads))
	for w, o := range c.workloads {
		before := s.statuses[w]
		status := trackedStatus{Status: health.StatusOf(w.Kind, o)}
		isUntouched := status.Status == health.Status{}
		if status.Status != before.Status && !isUntouched {
			s.acted = c.now
		}
		// A tenant can add pods that no controller counts, so only a status that counts too many is a sign.
		lags := health.AwaitsController(w.Kind, o) || status.Ready > c.pods[w].passing
		if lags && o.Deleting == 0 {
			status.lagging = earliest(before.lagging, c.now)
		}
		next[w] = status
	}
	s.statuses = next
}
