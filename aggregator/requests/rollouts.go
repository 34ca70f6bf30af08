package requests

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/bounded"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// recentRollout is how long a rollout may be a problem.
	recentRollout = 12 * time.Hour
	// listEvery is the interval at which the rollouts are listed, and the findings that have expired are renewed.
	listEvery = 30 * time.Second
	// A finding is used for shortUse if it is a problem or its rollout is new, and otherwise for longUse.
	shortUse, longUse = 50 * time.Second, 5 * time.Minute
	// maxFindings limits their memory to about 4 MiB.
	maxFindings = 8192
)

// Rollouts finds the recent rollouts that have raised errors or latency. It is safe for concurrent use.
type Rollouts struct {
	cfg    Config
	cache  *bounded.Map[rollout, finding]
	report latest[rolloutReport]
}

func newRollouts(cfg Config) *Rollouts {
	return &Rollouts{cfg: cfg, cache: bounded.NewMap[rollout, finding](maxFindings, recentRollout)}
}

// A rolloutReport is the result of one check. It is immutable.
type rolloutReport struct {
	// last has the time of each workload's last rollout.
	last      map[state.Ref]int64
	regressed map[state.Ref]problems.Regression
	// undecided has the workloads whose rollouts could not be judged.
	undecided map[state.Ref]bool
	// lacks is a clause, if the list of rollouts is incomplete.
	lacks string
}

type rollout struct {
	workload state.Ref
	at       int64
}

func (r rollout) age() time.Duration { return time.Since(time.Unix(r.at, 0)) }

// Run checks the rollouts until ctx ends.
func (s *Rollouts) Run(ctx context.Context) {
	if !awaitReady(ctx, s.cfg.Ready) {
		return
	}
	for {
		limited, cancel := context.WithTimeout(ctx, checkTimeout)
		s.report.Store(s.check(limited))
		cancel()
		if !sleep.UntilTick(ctx, listEvery) {
			return
		}
	}
}

// lastOf returns the time of a workload's last rollout, or 0 if that is not recent.
func (s *Rollouts) lastOf(workload state.Ref) int64 {
	if report := s.report.Load(); report != nil {
		return report.last[workload]
	}
	return 0
}

// check judges the rollouts that are old enough. What the timeout leaves unexamined comes first in the next check.
func (s *Rollouts) check(ctx context.Context) *rolloutReport {
	next := s.list(ctx)
	isInstrumented := s.cfg.instrumented()
	var due []rollout
	for _, workload := range slices.SortedFunc(maps.Keys(next.last), state.Ref.Compare) {
		one := rollout{workload, next.last[workload]}
		if one.age() >= (warmUp+minJudged)*time.Second && isInstrumented(workload.Namespace) && !s.isGone(workload) {
			due = append(due, one)
		}
	}
	slices.SortStableFunc(due, func(a, b rollout) int { return s.recall(a).expires.Compare(s.recall(b).expires) })
	found := make([]finding, len(due))
	var workers errgroup.Group
	workers.SetLimit(parallelChecks)
	for i, one := range due {
		workers.Go(func() error {
			return obs.Guard(s.cfg.Log, func() error {
				found[i] = s.find(ctx, one)
				return nil
			})
		})
	}
	_ = workers.Wait() // The finding of an examination that has panicked is not known.
	for i, one := range due {
		w := one.workload
		owner := state.Owner{Kind: w.Kind, Name: w.Name}
		isUnknown := found[i].outcome == search.Unknown
		switch {
		case found[i].verdict != "":
			next.regressed[w] = problems.Regression{Namespace: w.Namespace, Workload: owner, At: one.at, Verdict: found[i].verdict, Held: isUnknown}
		case isUnknown:
			next.undecided[w] = true
		}
	}
	return next
}

// isGone reports whether a workload is known to have no pod.
func (s *Rollouts) isGone(w state.Ref) bool {
	return s.cfg.Objects.Unknown() == "" && s.cfg.Objects.Workload(w.Namespace, state.Owner{Kind: w.Kind, Name: w.Name}).OldestPod == 0
}

// list returns a report with only the last rollout of each workload. It keeps the rollouts of the previous report, in case the
// list is incomplete.
func (s *Rollouts) list(ctx context.Context) *rolloutReport {
	next := &rolloutReport{last: map[state.Ref]int64{}, regressed: map[state.Ref]problems.Regression{}, undecided: map[state.Ref]bool{}}
	now := time.Now()
	during := period.Period{From: now.Add(-recentRollout).Unix(), To: now.Unix() + 1}
	if previous := s.report.Load(); previous != nil {
		maps.Copy(next.last, previous.last)
		maps.DeleteFunc(next.last, func(_ state.Ref, at int64) bool { return at < during.From })
	}
	for range maxFindings / events.MaxLimit {
		request := events.Request{Period: during, Types: []events.Type{events.Rollout}, Limit: events.MaxLimit}
		// A rollout in unwatched time is listed at the end of that time, so the coverage does not matter.
		list, _, err := s.cfg.Events.Select(ctx, apiv1.EventRequest{Request: request, Timeout: checkTimeout})
		if err != nil {
			next.lacks = "the rollouts could not be listed"
			return next
		}
		for _, e := range list.Events {
			workload := state.Ref{Kind: e.Kind, Namespace: e.Namespace, Name: e.Name}
			next.last[workload] = max(next.last[workload], e.Time)
		}
		if list.Total <= len(list.Events) {
			return next
		}
		during.To = list.Events[len(list.Events)-1].Time + 1 // The newest come first.
	}
	next.lacks = "the cluster has had too many rollouts, so the oldest were not read"
	return next
}
