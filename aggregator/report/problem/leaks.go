package problem

import (
	"context"
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// leaksMaxAge is how long a search for leaks is used. It reads an hour of all containers, and a leak takes an hour to show.
const leaksMaxAge = 5 * time.Minute

// Leaks finds the containers whose memory grows. *growth.Source implements it.
type Leaks interface {
	Leaks(ctx context.Context, namespace string, limitOf func(pod problems.Name, container string) float64, needs func(node string) bool, timeout time.Duration) (
		all []problems.Leak, lacks string)
}

// foundLeaks is the result of a search. Callers with the same namespaces share it.
type foundLeaks struct {
	growing []problems.Leak
	lacks   string
}

// awaitLeaks fetches the containers whose memory grows. A failed search is cached too, so that it does not delay every request.
//
// The run that searches needs the facts, and reads them without a turn. Only one run of a scope searches at a time.
func (r *run) awaitLeaks(ctx context.Context, readFacts func() error) error {
	if r.Leaks == nil || r.pods.Empty() {
		return nil
	}
	searches := &r.leaks
	if r.selectsAll() {
		searches = &r.leaksOfAll
	}
	found, err := searches.get(ctx, r.pods.Key(), leaksMaxAge, r.deadline, func() (foundLeaks, bool) {
		if readFacts() != nil || len(r.facts.Pods) == 0 { // The checks return that error.
			return foundLeaks{}, false
		}
		growing, lacks := r.Leaks.Leaks(ctx, r.request.Namespace, r.facts.LimitsAtRisk(), r.needs, time.Until(r.deadline))
		return foundLeaks{growing, lacks}, lacks == "" || r.request.Timeout >= r.Timeout
	})
	if errors.Is(err, search.ErrLate) {
		found, err = foundLeaks{lacks: whyLate}, nil
	}
	r.fetched.leaks = found
	return err
}

// readLeaks reads the containers whose memory grows.
func (r *run) readLeaks() {
	if len(r.facts.Pods) == 0 {
		return
	}
	r.facts.Growing = r.fetched.leaks.growing
	if lacks := r.fetched.leaks.lacks; lacks != "" {
		r.skip(lacks, problems.MemoryLeak)
	}
}
