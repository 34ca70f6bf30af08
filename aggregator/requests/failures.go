package requests

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// checkEvery is the interval of the checks, and checkTimeout limits one.
	checkEvery, checkTimeout = time.Minute, 45 * time.Second
	// roundGrace is how long the next round of the rules may be late, before the search runs on its own.
	roundGrace = 20 * time.Second
	// parallelChecks limits the namespaces or rollouts that are examined at a time.
	parallelChecks = 4
	// keepDecided is how long a namespace counts as decided after its examination. It outlasts the alert's keep_firing_for.
	keepDecided = 15 * time.Minute
)

// A Config holds the collaborators of the periodic checks. They must have the rights to all namespaces.
type Config struct {
	Inputs
	Events    apiv1.EventSource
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

// instrumented returns a function that reports, without a request, whether a namespace may have figures of requests.
func (cfg Config) instrumented() func(namespace string) bool {
	metrics := cfg.Metrics(isRequestMetric)
	var reported []string
	for _, c := range conventions {
		if (c.mayBeRelayed || len(c.backends) > 0) && cfg.Store.MayHave("", c.requests()) {
			reported = append(reported, c.requests())
		}
	}
	return func(namespace string) bool {
		return len(metrics[namespace]) > 0 || slices.ContainsFunc(reported, func(metric string) bool { return cfg.mayReport(namespace, metric) })
	}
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
	// isInRound is set until that round ends.
	isInRound atomic.Bool
}

// A failureReport is the result of one check. It is immutable.
type failureReport struct {
	failing map[state.Ref]problems.Failure
	// traffic has the figures of the suspects.
	traffic map[state.Ref]*apiv1.Traffic
	// tried has the time at which each namespace with suspects was last examined, and decided the last time that this succeeded.
	tried, decided map[string]time.Time
	missingNodes   map[string]bool
	lacks          []problems.RequestLack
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
	s.isInRound.Store(true)
	return queries, func(results []promql.BatchResult) {
		defer s.isInRound.Store(false)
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
			if s.isInRound.Load() { // A search of its own would make a slow round slower.
				continue
			}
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
	next := &failureReport{
		failing: map[state.Ref]problems.Failure{}, traffic: map[state.Ref]*apiv1.Traffic{},
		tried: map[string]time.Time{}, decided: map[string]time.Time{}, missingNodes: found.missingNodes(),
	}
	maps.Copy(next.decided, last.decided)
	maps.DeleteFunc(next.decided, func(_ string, at time.Time) bool { return time.Since(at) >= keepDecided })
	r := &reader{Inputs: s.cfg.Inputs}
	all, unattributed := r.suspectsOf(ctx, found)
	next.lacks = unattributed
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
	namespaces := slices.SortedFunc(maps.Keys(byNamespace), func(a, b string) int { return last.tried[a].Compare(last.tried[b]) })
	results := make([]examination, len(namespaces))
	var workers errgroup.Group
	workers.SetLimit(parallelChecks)
	for i, namespace := range namespaces {
		workers.Go(func() error {
			return obs.Guard(s.cfg.Log, func() error {
				results[i] = s.examiner(last).examine(ctx, byNamespace[namespace])
				return nil
			})
		})
	}
	_ = workers.Wait() // An examination that has panicked has judged nothing.
	for i, namespace := range namespaces {
		next.add(byNamespace[namespace], results[i], last)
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

func (s *Failures) examiner(last *failureReport) examiner {
	return examiner{inputs: s.cfg.Inputs, failing: last.failing, isFirstCheck: s.report.Load() == nil, lastRollout: s.rollouts.lastOf}
}

// add adds the result for the suspects of one namespace. The earlier failures of those that were not judged remain.
func (next *failureReport) add(refs []state.Ref, e examination, last *failureReport) {
	namespace := refs[0].Namespace
	next.tried[namespace] = cmp.Or(e.began, last.tried[namespace])
	maps.Copy(next.traffic, e.traffic)
	isDecided := true
	for _, ref := range refs {
		found, isJudged := e.judged[ref]
		if old, wasFailing := last.failing[ref]; wasFailing && !isJudged {
			old.Held = true
			found = &old
		}
		if found != nil {
			next.failing[ref] = *found
		}
		if !isJudged {
			isDecided = false
			lack := cmp.Or(e.lacks[ref], problems.RequestLack{Why: "the requests could not be read in time"})
			lack.Type = problems.FailingRequests
			lack.Namespace, lack.Workload = namespace, ref.Name
			next.lacks = append(next.lacks, lack)
		}
	}
	if isDecided {
		next.decided[namespace] = time.Now()
	}
}
