package problem

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// A run is one query.
type run struct {
	*Source
	request  apiv1.ProblemRequest
	deadline time.Time
	// omitsNodes skips the checks of nodes.
	omitsNodes bool
	// pods and nodes are the caller's grants. The latter is empty in a query for a namespace, and with omitsNodes.
	pods, nodes query.Grant

	fetched   fetched
	facts     problems.Facts
	covered   coverage.Coverage
	unchecked []problems.Unchecked
	alerting  *problems.Alerting
	// hosts caches the nodes of the selected pods.
	hosts map[string]bool
	// alertsUnchecked is set if the alerts have not been restored yet.
	alertsUnchecked bool
}

// fetched holds the data for which a run may wait. It is small, or shared with other runs.
type fetched struct {
	// nodes and pods are nil if the caller may not see them.
	nodes, pods *newestSamples
	kills       foundKills
	// search is nil if it has timed out.
	search   *searchReport
	leaks    foundLeaks
	requests problems.RequestFindings
}

func (f *fetched) close() {
	f.nodes.close()
	f.pods.close()
}

func (s *Source) newRun(q apiv1.ProblemRequest) *run {
	now := time.Now()
	return &run{Source: s, request: q, deadline: now.Add(q.Timeout), facts: problems.Facts{Now: now.Unix(), Selection: q.Selection}}
}

// gather reads all facts, passes them to use, and then drops them. It holds no turn while it waits for agents.
func (r *run) gather(ctx context.Context, use func(*problems.Facts)) error {
	if err := r.authorize(ctx); err != nil {
		return err
	}
	r.readAPIServer()
	began := time.Now()
	if err := r.readAlerts(ctx); err != nil {
		return err
	}
	r.deadline = r.deadline.Add(time.Since(began)) // The wait for restored alerts has its own limit.

	defer r.fetched.close()
	for _, fetch := range []func(context.Context) error{r.fetchNewest, r.awaitKills, r.awaitSearch} {
		if err := fetch(ctx); err != nil {
			return err
		}
	}
	readFacts := sync.OnceValue(func() error { return r.readFacts(ctx) })
	if err := r.awaitLeaks(ctx, readFacts); err != nil {
		return err
	}
	r.awaitRequests(ctx)
	return r.check(ctx, readFacts, use)
}

// readFacts reads the states, and the fetched data except for leaks and requests. It does not wait for agents.
func (r *run) readFacts(ctx context.Context) error {
	if err := r.readStates(ctx); err != nil {
		return err
	}
	if err := r.readWorkloads(ctx); err != nil {
		return err
	}
	r.readRunning()
	r.readNodes()
	r.readPods()
	r.readAgents()
	return r.readClaims(ctx)
}

// check completes the facts and passes them to use, within a turn if they concern all pods.
func (r *run) check(ctx context.Context, readFacts func() error, use func(*problems.Facts)) error {
	if r.selectsAll() {
		// The wait has its own limit, because a slow node may have taken the time of all requests.
		leave, err := r.turns.enter(ctx, time.Now().Add(r.request.Timeout))
		if err != nil {
			return err
		}
		defer leave()
	}
	if err := readFacts(); err != nil {
		return err
	}
	r.readLeaks()
	r.readRequests()
	r.readShortages()
	if r.alertsUnchecked {
		r.skip(problems.ErrAlertsNotRestored.Error(), problems.Alert)
	}
	r.covered.LeftOut = r.leftOut()
	use(&r.facts)
	r.facts = problems.Facts{Now: r.facts.Now}
	return nil
}

// skip records that some checks are incomplete. Checks with the same reason share an entry.
func (r *run) skip(why string, types ...problems.Type) {
	i := slices.IndexFunc(r.unchecked, func(u problems.Unchecked) bool { return u.Why == why })
	if i < 0 {
		r.unchecked = append(r.unchecked, problems.Unchecked{Types: slices.Clone(types), Why: why})
		return
	}
	for _, t := range types {
		if !slices.Contains(r.unchecked[i].Types, t) {
			r.unchecked[i].Types = append(r.unchecked[i].Types, t)
		}
	}
}

// since returns the last seconds, and the time in which the query runs.
func (r *run) since(seconds int64) period.Period {
	return period.Period{From: r.facts.Now - seconds, To: r.deadline.Unix() + 1}
}
