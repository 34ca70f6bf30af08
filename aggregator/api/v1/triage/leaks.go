package triage

import (
	"context"
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// leaksMaxAge is how long a search for leaks is used. It reads an hour of all containers, and a leak takes an hour to show.
const leaksMaxAge = 5 * time.Minute

// Leaks finds the containers whose memory grows. *trends.Source implements it.
type Leaks interface {
	Leaks(ctx context.Context, namespace string, limitOf func(pod problems.Name, container string) float64, needs func(node string) bool, timeout time.Duration) (
		all []growth.Container, lacks string, err error)
}

// foundLeaks is the result of a search. Callers with the same namespaces share it.
type foundLeaks struct {
	growing []growth.Container
	lacks   string
}

// readLeaks reads the containers whose memory grows. A failed search is cached too, so that it does not delay every request.
func (r *run) readLeaks(ctx context.Context) error {
	if r.Leaks == nil || len(r.facts.Pods) == 0 {
		return nil
	}
	found, err := r.leaks.get(ctx, r.pods.Key(), leaksMaxAge, r.deadline, func() (foundLeaks, bool) {
		growing, lacks, err := r.Leaks.Leaks(ctx, r.request.Namespace, r.facts.LeakLimit, r.needs, time.Until(r.deadline))
		if err != nil {
			growing, lacks = nil, "the search for growing memory failed or timed out, and is repeated within 5 minutes"
		}
		return foundLeaks{growing, lacks}, lacks == "" || r.request.Timeout >= r.Timeout
	})
	if errors.Is(err, errLate) {
		found, err = foundLeaks{lacks: "the agents did not respond within the timeout"}, nil
	}
	r.facts.Growing = found.growing
	if found.lacks != "" {
		r.skip(found.lacks, problems.MemoryLeak)
	}
	return err
}
