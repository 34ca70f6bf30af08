package traffic

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// checkEvery is the interval of the checks, and checkTimeout limits one.
	checkEvery, checkTimeout = time.Minute, 45 * time.Second
	// roundGrace is how long the next round of the rules may be late, before the search runs on its own.
	roundGrace = 20 * time.Second
	// maxSuspects limits the workloads of one namespace that are examined. It also limits a tenant's alerts.
	maxSuspects = 50
	// parallelChecks limits the namespaces or rollouts that are examined at a time.
	parallelChecks = 4
	// rolloutReach is how long before the first errors a rollout is worth naming, in seconds.
	rolloutReach = 30 * 60
)

// A Config holds the collaborators of the periodic checks. They must have the rights to all namespaces.
type Config struct {
	Inputs
	Events    apiv1.Events
	Revisions Revisions
	// Batch is as in [promql.Evaluator].
	Batch func(context.Context, []promql.Query) []promql.BatchResult
	// Metrics returns the accepted metrics that the targets of each namespace serve.
	Metrics func(accepts func(metric string) bool) map[string][]string
	// Ready returns an error while the aggregator cannot run queries yet.
	Ready func() error
	// Log receives panics.
	Log *slog.Logger
}

// Failures finds the workloads of which many requests fail. A search of the whole cluster joins the rules' round, and only the
// workloads that it finds are then examined, with the same queries as in their views. It is safe for concurrent use.
type Failures struct {
	cfg      Config
	rollouts *Rollouts
	searches chan *search
	report   latest[failureReport]

	mu sync.Mutex
	// joined is the time of the last round that has run a search.
	joined time.Time
}

// A failureReport is the result of one check. It is immutable.
type failureReport struct {
	failing map[state.Ref]problems.Failure
	// examined has the time at which each namespace with suspects was last examined.
	examined     map[string]time.Time
	missingNodes map[string]bool
	lacks        []problems.RequestLack
}

// Due implements alert.Companion.
func (s *Failures) Due(at time.Time) ([]promql.Query, func([]promql.BatchResult)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isBackfill := time.Since(at) > currentLength*time.Second
	if isBackfill || at.Sub(s.joined) < checkEvery {
		return nil, nil
	}
	s.joined = at
	planned, queries := s.plan(at)
	return queries, func(results []promql.BatchResult) {
		planned.results = results
		select {
		case s.searches <- planned:
		default: // The previous search is still waiting.
		}
	}
}

func (s *Failures) plan(at time.Time) (*search, []promql.Query) {
	planned := newSearch(at, s.cfg.Metrics(isRequestMetric))
	lowest := min(defaultThreshold, cmp.Or(s.cfg.Objects.LowestThreshold(), defaultThreshold))
	return planned, planned.queries(lowest)
}

// Run checks the requests until ctx ends. It searches by itself at its start, and whenever no round does.
func (s *Failures) Run(ctx context.Context) {
	if !awaitReady(ctx, s.cfg.Ready) {
		return
	}
	overdue := time.NewTimer(0)
	defer overdue.Stop()
	for {
		var found *search
		select {
		case <-ctx.Done():
			return
		case found = <-s.searches:
			overdue.Reset(checkEvery + roundGrace)
		case <-overdue.C:
			overdue.Reset(checkEvery)
		}
		limited, cancel := context.WithTimeout(ctx, checkTimeout)
		err := obs.Guard(s.cfg.Log, func() error {
			s.report.Store(s.check(limited, found))
			return nil
		})
		cancel()
		if err != nil {
			s.report.Store(&failureReport{failing: s.last().failing, lacks: []problems.RequestLack{failureLack("", "the check has failed")}})
		}
	}
}

// last returns the last report, which is empty before the first check.
func (s *Failures) last() *failureReport { return cmp.Or(s.report.Load(), &failureReport{}) }

func failureLack(namespace, why string) problems.RequestLack {
	return problems.RequestLack{Type: problems.FailingRequests, Namespace: namespace, Why: why}
}

// check examines the suspects of a search. If found is nil, it runs the search first.
func (s *Failures) check(ctx context.Context, found *search) *failureReport {
	if found == nil {
		var queries []promql.Query
		found, queries = s.plan(time.Now())
		found.results = s.cfg.Batch(ctx, queries)
	}
	last := s.last()
	next := &failureReport{failing: map[state.Ref]problems.Failure{}, examined: map[string]time.Time{}, missingNodes: found.missingNodes()}
	r := &reader{Inputs: s.cfg.Inputs}
	all := r.suspectsOf(ctx, found)
	if cmp.Or(found.err(), r.err) != nil { // The error may name a tenant's metric.
		next.lacks = append(next.lacks, failureLack("", "a query for the failed requests has failed"))
	}
	if why := s.cfg.Objects.Unknown(); why != "" && len(found.conventions) > 0 {
		next.lacks = append(next.lacks, failureLack("", why))
	}
	for _, namespace := range found.omitted {
		next.lacks = append(next.lacks, failureLack(namespace, "the pods have too many different metrics of requests"))
	}

	byNamespace := s.byNamespace(all, last)
	namespaces := slices.SortedFunc(maps.Keys(byNamespace), func(a, b string) int { return last.examined[a].Compare(last.examined[b]) })
	results := make([]examination, len(namespaces))
	var workers errgroup.Group
	workers.SetLimit(parallelChecks)
	for i, namespace := range namespaces {
		workers.Go(func() error {
			return obs.Guard(s.cfg.Log, func() error {
				results[i] = s.examine(ctx, byNamespace[namespace], last)
				return nil
			})
		})
	}
	_ = workers.Wait() // The result of an examination that has panicked is not done.
	for i, namespace := range namespaces {
		next.add(namespace, results[i], last)
	}
	return next
}

// byNamespace returns the workloads to examine: first those that were failing, and then the worst suspects.
func (s *Failures) byNamespace(all suspects, last *failureReport) map[string][]state.Ref {
	maps.DeleteFunc(all, func(ref state.Ref, share float64) bool {
		threshold := s.cfg.Objects.Workload(ref.Namespace, state.Owner{Kind: ref.Kind, Name: ref.Name}).ErrorThreshold
		return threshold >= 1 || share < suspectShare*cmp.Or(threshold, defaultThreshold)
	})
	const aboveAnyShare = 2
	for ref := range last.failing {
		all[ref] = aboveAnyShare
	}
	worstFirst := func(a, b state.Ref) int { return cmp.Or(cmp.Compare(all[b], all[a]), a.Compare(b)) }
	byNamespace := map[string][]state.Ref{}
	for _, ref := range slices.SortedFunc(maps.Keys(all), worstFirst) {
		byNamespace[ref.Namespace] = append(byNamespace[ref.Namespace], ref)
	}
	return byNamespace
}

// An examination is the result for the suspects of one namespace.
type examination struct {
	failing map[state.Ref]problems.Failure
	isDone  bool
	// lacks is a clause, if some suspects could not be judged.
	lacks string
}

// add adds the result for a namespace. Without one, its earlier failures remain.
func (next *failureReport) add(namespace string, e examination, last *failureReport) {
	if e.isDone {
		next.examined[namespace] = time.Now()
		maps.Copy(next.failing, e.failing)
	} else {
		e.lacks = "the requests could not be read in time"
		next.examined[namespace] = last.examined[namespace]
		for ref, old := range last.failing {
			if ref.Namespace == namespace {
				next.failing[ref] = old
			}
		}
	}
	if e.lacks != "" {
		next.lacks = append(next.lacks, failureLack(namespace, e.lacks))
	}
}

// examine judges some workloads of one namespace.
func (s *Failures) examine(ctx context.Context, refs []state.Ref, last *failureReport) examination {
	e := examination{failing: map[state.Ref]problems.Failure{}}
	if len(refs) > maxSuspects {
		refs = refs[:maxSuspects]
		e.lacks = fmt.Sprintf("more than %d workloads of a namespace have errors", maxSuspects)
	}
	var all []*apiv1.Workload
	for _, ref := range refs {
		all = append(all, &apiv1.Workload{Namespace: ref.Namespace, Kind: string(ref.Kind), Name: ref.Name})
	}
	end := time.Now().Unix()
	r := &reader{Inputs: s.cfg.Inputs}
	readings := r.detect(ctx, all, period.Period{From: end - currentLength, To: end})
	for i, w := range all {
		old, wasFailing := last.failing[refs[i]]
		found, isKnown := r.failureOf(ctx, w, readings[w], end, wasFailing)
		switch {
		case found != nil:
			e.failing[refs[i]] = s.describe(ctx, r, w, found, old, wasFailing)
		case wasFailing && !isKnown && len(r.lacks) > 0:
			e.failing[refs[i]] = old
			e.lacks = "some recent requests are missing"
		}
	}
	e.isDone = r.err == nil
	return e
}

// describe returns the problem of a failure. old is the workload's previous problem, if it wasFailing.
func (s *Failures) describe(ctx context.Context, r *reader, w *apiv1.Workload, found *failure, old problems.Failure, wasFailing bool) problems.Failure {
	p := problems.Failure{
		Namespace: w.Namespace, Workload: ownerOf(w), Since: old.Since,
		PerSecond: found.failed / float64(found.seconds), Detail: r.describeFailure(ctx, w, found),
	}
	isFirstCheck := s.report.Load() == nil // The errors may then be of any age.
	if !wasFailing && !isFirstCheck {
		p.Since = found.began
	}
	rolledOut := s.rollouts.lastOf(refOf(w.Namespace, p.Workload))
	if rolledOut > 0 && cmp.Or(p.Since, found.began)-rolledOut <= rolloutReach {
		minutes := max(1, int(found.during.To-rolledOut)/60)
		p.Detail += " It was rolled out " + obs.Count(minutes, "minute") + " ago."
	}
	return p
}

func refOf(namespace string, owner state.Owner) state.Ref {
	return state.Ref{Kind: owner.Kind, Namespace: namespace, Name: owner.Name}
}
