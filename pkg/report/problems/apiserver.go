package problems

import (
	"strings"
)

// watchPatienceSeconds is how long a watch may fail. A short restart of the API server makes it fail until its next retry.
const watchPatienceSeconds = 60

// APIServer describes what an aggregator cannot read from the API server. The zero value means that it can read everything.
type APIServer struct {
	// UnreachableSince is the start of an outage in Unix seconds, or 0. CutOff is set if another aggregator is not affected.
	UnreachableSince int64
	CutOff           bool
	// Watches is sorted by resource.
	Watches []FailingWatch
}

// A FailingWatch is a resource that cannot be listed or watched.
type FailingWatch struct {
	Resource string
	// Since is in Unix seconds.
	Since int64
}

func (a APIServer) problems(now int64) []Problem {
	const blind = " Changes of pods, nodes and workloads are not seen, so the other problems may be outdated or missing."
	switch {
	case a.CutOff:
		detail := "The aggregator that served this list cannot reach the API server, although another one can." + blind
		return []Problem{{Type: CutOff, Severity: Critical, Since: a.UnreachableSince, Count: 1, Detail: detail}}
	case a.UnreachableSince != 0:
		detail := "The API server is down, or Rollcall cannot reach it." + blind +
			" While it is down, nothing can be scheduled or scaled, and kubelets soon stop serving usage."
		return []Problem{{Type: APIServerDown, Severity: Critical, Since: a.UnreachableSince, Count: 1, Detail: detail}}
	}
	var resources []string
	since := now
	for _, w := range a.Watches {
		if now-w.Since > watchPatienceSeconds {
			resources = append(resources, w.Resource)
			since = min(since, w.Since)
		}
	}
	if len(resources) == 0 {
		return nil
	}
	detail := "Rollcall cannot watch " + strings.Join(resources, ", ") + ", and so does not see their changes. The aggregator's log has the error."
	return []Problem{{Type: WatchFailing, Severity: Warning, Since: since, Count: 1, Detail: detail}}
}
