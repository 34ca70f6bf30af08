package requests

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// checkEvery is the interval of the checks, and checkTimeout limits one.
	checkEvery, checkTimeout = time.Minute, 45 * time.Second
	// parallelChecks limits the namespaces or rollouts that are examined at a time.
	parallelChecks = 4
	// keepEnded is how long the end of a failure is remembered. It outlasts the alert's keep_firing_for.
	keepEnded = 15 * time.Minute
)

// A Config holds the collaborators of the periodic checks. They must have the rights to all namespaces.
type Config struct {
	Inputs
	Events    apiv1.EventSource
	Revisions Revisions
	Search    search.Env
	// Metrics returns the accepted metrics that the targets of each namespace serve.
	Metrics func(accepts func(metric string) bool) map[string][]string
	// Alerts returns the active alerts, including the restored ones. It may be nil.
	Alerts func() []alert.Alert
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
	*search.Runner[searchReport]
	cfg      Config
	rollouts *Rollouts
	report   latest[failureReport]
}

func newFailures(cfg Config, rollouts *Rollouts) *Failures {
	runner := search.NewRunner(cfg.Search, checkEvery, func(at time.Time, _ *searchReport) search.Plan[searchReport] {
		lowest := min(defaultThreshold, cmp.Or(cfg.Objects.LowestThreshold(), defaultThreshold))
		return planSearch(at, cfg.Metrics(isRequestMetric), lowest)
	})
	return &Failures{Runner: runner, cfg: cfg, rollouts: rollouts}
}

type failures = search.Findings[state.Ref, problems.Failure]

// A failureReport is the result of one check. It is immutable.
type failureReport struct {
	failing failures
	// ended has the time at which each recent failure was seen to end.
	ended map[state.Ref]time.Time
	// traffic has the figures of the suspects.
	traffic map[state.Ref]*apiv1.Traffic
	// tried has the time at which each namespace with suspects was last examined.
	tried        map[string]time.Time
	missingNodes map[string]bool
	lacks        []problems.RequestLack
}

// outcomeOf returns the outcome for a workload whose requests have failed recently.
func (r *failureReport) outcomeOf(w state.Ref) search.Outcome {
	if found, isFailing := r.failing[w]; isFailing && !found.Held {
		return search.Found
	}
	if _, hasEnded := r.ended[w]; hasEnded {
		return search.NotFound
	}
	return search.Unknown
}

// Run checks the requests until ctx ends.
func (s *Failures) Run(ctx context.Context) {
	if !awaitReady(ctx, s.cfg.Ready) {
		return
	}
	s.Follow(ctx, func(found *searchReport) {
		ctx, cancel := context.WithTimeout(ctx, checkTimeout)
		defer cancel()
		err := obs.Guard(s.cfg.Log, func() error {
			s.report.Store(s.check(ctx, found))
			return nil
		})
		if err != nil {
			next := &failureReport{failing: failures{}, lacks: []problems.RequestLack{failureLack("", "the check has failed")}}
			next.failing.Hold(s.last().failing, next.outcomeOf)
			s.report.Store(next)
		}
	})
}

// last returns the last report, which is empty before the first check.
func (s *Failures) last() *failureReport { return cmp.Or(s.report.Load(), &failureReport{}) }

func failureLack(namespace, why string) problems.RequestLack {
	return problems.RequestLack{Type: problems.FailingRequests, Namespace: namespace, Why: why}
}

// check examines the suspects of a search, the workloads whose targets are down, and those that were failing.
func (s *Failures) check(ctx context.Context, found *searchReport) *failureReport {
	last := s.withAlerts(s.last())
	r := &reader{Inputs: s.cfg.Inputs}
	all, unattributed := r.suspectsOf(ctx, found)
	unsearched := s.cfg.unsearchedBy(found)
	if r.err != nil {
		unsearched.add("", whyQueryFailed)
	}
	next := &failureReport{
		failing: failures{}, ended: last.ended, traffic: map[state.Ref]*apiv1.Traffic{}, tried: map[string]time.Time{},
		missingNodes: unsearched.nodes, lacks: append(unattributed, unsearched.sortedLacks()...),
	}

	byNamespace := s.byNamespace(all, unsearched.silent, last)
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
	next.failing.Hold(last.failing, next.outcomeOf)
	for ref := range last.failing {
		if _, remains := next.failing[ref]; !remains { // If its hold has expired, its alert must not restore it.
			next.ended[ref] = time.Now()
		}
	}
	return next
}

// withAlerts returns a copy of a report that also has the failures which only their alerts show, as after a restart.
// It forgets the old ends.
func (s *Failures) withAlerts(report *failureReport) *failureReport {
	last := &failureReport{failing: failures{}, ended: map[state.Ref]time.Time{}, tried: report.tried}
	maps.Copy(last.failing, report.failing)
	maps.Copy(last.ended, report.ended)
	maps.DeleteFunc(last.ended, func(_ state.Ref, at time.Time) bool { return time.Since(at) >= keepEnded })
	if s.cfg.Alerts == nil {
		return last
	}
	for _, a := range s.cfg.Alerts() {
		w := workloadOfAlert(a.Labels)
		_, isFailing := last.failing[w]
		switch {
		case !a.Builtin || a.Name() != problems.RequestsFailingAlert:
		case isFailing || last.outcomeOf(w) == search.NotFound:
		case !a.KeepFiringSince.IsZero():
			last.ended[w] = time.Now()
		default:
			const detail = "Many of its requests were failing when they were last counted."
			failure := problems.Failure{Namespace: w.Namespace, Workload: state.Owner{Kind: w.Kind, Name: w.Name}, Since: a.Since().Unix(), Detail: detail}
			last.failing[w] = search.Finding[problems.Failure]{Value: failure, At: time.Now(), Held: true}
		}
	}
	return last
}

// byNamespace returns the workloads to examine: first those that were failing, then the worst suspects, and then the silent ones.
func (s *Failures) byNamespace(all suspects, silent []state.Ref, last *failureReport) map[string][]state.Ref {
	thresholdOf := func(ref state.Ref) float64 {
		return cmp.Or(s.cfg.Objects.Workload(ref.Namespace, state.Owner{Kind: ref.Kind, Name: ref.Name}).ErrorThreshold, defaultThreshold)
	}
	maps.DeleteFunc(all, func(ref state.Ref, share float64) bool { return share < suspectShare*thresholdOf(ref) })
	for _, ref := range silent {
		all[ref] = max(all[ref], 0)
	}
	maps.DeleteFunc(all, func(ref state.Ref, _ float64) bool { return thresholdOf(ref) >= 1 })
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

// add adds the conclusions about the suspects of one namespace.
func (r *failureReport) add(refs []state.Ref, e examination, last *failureReport) {
	namespace := refs[0].Namespace
	r.tried[namespace] = cmp.Or(e.began, last.tried[namespace])
	maps.Copy(r.traffic, e.traffic)
	for _, ref := range refs {
		switch c := e.conclusions[ref]; c.outcome {
		case search.Found:
			r.failing.Add(ref, c.failure)
			delete(r.ended, ref)
		case search.NotFound:
			if _, wasFailing := last.failing[ref]; wasFailing {
				r.ended[ref] = time.Now()
			}
		case search.Unknown:
			lack := failureLack(namespace, cmp.Or(c.why, "the requests could not be read in time"))
			lack.Workload = ref.Name
			lack.NamesWorkload = c.namesWorkload
			r.lacks = append(r.lacks, lack)
		}
	}
}
