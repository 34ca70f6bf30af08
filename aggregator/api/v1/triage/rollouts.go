package triage

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// Rollouts finds those that have raised errors or latency. *traffic.Rollouts implements it.
type Rollouts interface {
	Scope(ctx context.Context) (string, error)
	Regressions(ctx context.Context, scope string, q apiv1.ProblemRequest) (all []problems.Regression, lacks string, err error)
}

// foundRegressions is the result of a search. Callers with the same rights share it.
type foundRegressions struct {
	all   []problems.Regression
	lacks string
}

// readRollouts reads the regressions. A failed search is cached too, so that it does not delay every request.
func (r *run) readRollouts(ctx context.Context) error {
	if r.Rollouts == nil || len(r.facts.Pods) == 0 || r.request.Node != "" || r.request.Pod != "" {
		return nil
	}
	q := r.request
	key := fmt.Sprintln(r.pods.Key(), r.proxies, strconv.Quote(q.Workload.Name))
	found, err := r.regressions.get(ctx, key, fetchedMaxAge, r.deadline, func() (foundRegressions, bool) {
		q.Timeout = time.Until(r.deadline)
		all, lacks, err := r.Rollouts.Regressions(ctx, r.proxies, q)
		lacks = describe(lacks, err)
		return foundRegressions{all, lacks}, lacks == "" || r.request.Timeout >= r.Timeout
	})
	if errors.Is(err, errLate) {
		r.skip("the agents did not respond within the timeout", problems.BadRollout)
		return nil
	}
	r.facts.Regressions = found.all
	if found.lacks != "" {
		r.skip(found.lacks, problems.BadRollout)
	}
	return err
}
