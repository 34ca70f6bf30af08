package running

import (
	"fmt"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/apiserver"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// apiServerFailures within apiServerWindow, in seconds, are flapping. An update may restart three API servers in turn.
	apiServerFailures = 4
	apiServerWindow   = 1200
	// writePatience is how long writes may fail, in seconds. etcd refuses them for seconds while it elects a leader. Checks
	// and evaluations both run at full minutes, so a whole number of minutes would just miss an evaluation.
	writePatience = 90
)

// An APIServer reports the checks of the API server. [apiserver.Monitor] implements it.
type APIServer interface {
	// Reaches reports whether the last check has succeeded.
	Reaches() bool
	// Outages returns how many outages have begun so far.
	Outages() int64
	Writes() apiserver.Writes
}

// apiServer finds the failures of the API server that are no steady outage.
type apiServer struct {
	APIServer
	outages  int64
	failures flapCount
}

func (a *apiServer) findRefusal(c *census) []suspect {
	writes := a.Writes()
	if writes.Err == nil {
		return nil
	}
	since := writes.Since.Unix()
	p := about(state.Ref{}, problems.WritesRefused, problems.Critical, since,
		"The API server refuses Rollcall's writes, as it does when etcd is full. If it refuses all writes, no pod can be created "+
			"and no status changes, so the other problems may be outdated or missing.")
	p.Message = fmt.Sprintf("The error is: %.300s", writes.Err)
	return []suspect{{Problem: p, isDue: c.now-since >= writePatience}}
}

func (a *apiServer) findFlapping(c *census) []suspect {
	for ; a.outages < a.Outages(); a.outages++ {
		a.failures.fail(c.now)
	}
	a.failures.update(c.now, apiServerWindow, apiServerFailures)
	if a.failures.isCalm(c.now) {
		return nil
	}
	count := len(a.failures.failures)
	detail := fmt.Sprintf("The API server has been down %s in the last %d minutes.", obs.Count(count, "time"), apiServerWindow/60)
	return []suspect{{Problem: about(state.Ref{}, problems.APIServerFlapping, problems.Critical, a.failures.since, detail), isDue: a.failures.since != 0}}
}
