package running

import (
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// controllers finds out whether the controllers of workloads act. They do not if a status lags behind its object or its
// pods, and no status of that kind has changed since. One workload that its controller cannot handle is therefore not enough
// in a cluster with any other activity.
type controllers struct {
	statuses map[state.Ref]trackedStatus
	// acted has the last change of a status for each kind, in Unix seconds.
	acted map[state.Kind]int64
}

type trackedStatus struct {
	health.Status
	// lagging is since when the status has lagged, in Unix seconds, or 0.
	lagging int64
}

func (s *controllers) find(c *census) []suspect {
	s.follow(c)
	var since int64
	var example state.Ref
	for w, status := range s.statuses {
		began := max(status.lagging, s.acted[w.Kind])
		isFirst := since == 0 || began < since || (began == since && w.Compare(example) < 0)
		if status.lagging != 0 && isFirst {
			since = began
			example = w
		}
	}
	if since == 0 {
		return nil
	}
	p := about(state.Ref{}, problems.ControllersStalled, problems.Critical, since,
		"The controllers of Kubernetes are not acting. Pods are not replaced, rollouts and CronJobs do not run, and lost nodes still look ready.")
	p.Message = "The status of " + describe(example) + " is outdated."
	return []suspect{{Problem: p, isDue: c.now-since >= patience, isInaction: true}}
}

func (s *controllers) follow(c *census) {
	if s.acted == nil {
		s.acted = map[state.Kind]int64{}
	}
	next := make(map[state.Ref]trackedStatus, len(c.workloads))
	for w, o := range c.workloads {
		before := s.statuses[w]
		status := trackedStatus{Status: health.StatusOf(w.Kind, o)}
		isUntouched := status.Status == health.Status{}
		if status.Status != before.Status && !isUntouched {
			s.acted[w.Kind] = c.now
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
