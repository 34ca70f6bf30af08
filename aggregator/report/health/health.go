package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/report/current"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Facts gathers the facts about workloads. *problem.Source implements it, and documents the method.
type Facts interface {
	WorkloadFacts(ctx context.Context, q apiv1.ProblemRequest, use func(*problems.Facts, *coverage.Coverage)) ([]problems.Unchecked, coverage.Coverage, error)
}

// A Fleet reads the logs in the aggregator's memory. *fleet.Scoped implements it.
type Fleet interface {
	Current(ctx context.Context, f state.Filter, visit func(state.Log)) ([]coverage.Absence, error)
	Policy() query.Policy
}

// Traffic provides the current figures of requests. *requests.Current implements it, and documents the methods.
type Traffic interface {
	Suspect(w state.Ref) *apiv1.Traffic
	Add(ctx context.Context, rights string, all []apiv1.WorkloadHealth, cached bool) (lacks []string)
}

// A Source implements [apiv1.HealthSource]. It is safe for concurrent use.
type Source struct {
	Facts Facts
	Fleet Fleet
	// Traffic is nil if scraping is off.
	Traffic Traffic
}

// Select implements [apiv1.HealthSource].
func (s *Source) Select(ctx context.Context, q apiv1.HealthRequest) (*apiv1.HealthList, coverage.Coverage, error) {
	deadline := time.Now().Add(q.Timeout)
	rollouts, err := s.readRollouts(ctx, q.Namespace)
	if err != nil {
		return nil, coverage.Coverage{}, err
	}
	others := owners{
		replicaSets: current.ReplicaSets(ctx, s.Fleet, q.Namespace, nil),
		cronJobs:    current.OfKind(ctx, s.Fleet, state.KindCronJob, q.Namespace, nil),
	}
	var list *apiv1.HealthList
	request := apiv1.ProblemRequest{Namespace: q.Namespace, Timeout: q.Timeout, Selection: problems.Selection{Workload: q.Workload}}
	unchecked, covered, err := s.Facts.WorkloadFacts(ctx, request, func(f *problems.Facts, covered *coverage.Coverage) {
		list = s.worstOf(newInventory(f, covered, rollouts.last, others), q)
		list.ControlPlane = f.ControlPlane()
	})
	if err != nil {
		return nil, coverage.Coverage{}, err
	}
	list.Unchecked = unchecked
	list.RolloutsSince = rollouts.since
	if s.Traffic == nil {
		return list, covered, nil
	}
	rights, err := s.rightsOf(ctx)
	if err != nil {
		return nil, coverage.Coverage{}, err
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	list.TrafficWarnings = s.Traffic.Add(ctx, rights, list.Workloads, q.Cached)
	sortWorstFirst(list.Workloads)
	return list, covered, nil
}

// rightsOf returns a key that callers with the same rights share.
func (s *Source) rightsOf(ctx context.Context) (string, error) {
	grant, err := s.Fleet.Policy().Scope(ctx).Samples(ctx, query.Subject{Pods: true})
	return fmt.Sprint(grant.Key(), grant.NamesNodes()), err
}

// worstOf returns the selected workloads up to the limit, with the traffic that the search for errors has read.
func (s *Source) worstOf(all *inventory, q apiv1.HealthRequest) *apiv1.HealthList {
	list := &apiv1.HealthList{Workloads: []apiv1.WorkloadHealth{}}
	for ref := range all.workloads {
		if !selects(q, ref) {
			continue
		}
		w := all.describe(ref)
		if s.Traffic != nil {
			w.Traffic = s.Traffic.Suspect(ref)
		}
		switch w.Severity() {
		case problems.Critical:
			list.Critical++
		case problems.Warning:
			list.Warning++
		default:
			if w.Readiness.Lacks() {
				list.Unready++
			}
			if w.Impending {
				list.Impending++
			}
		}
		list.Workloads = append(list.Workloads, w)
	}
	sortWorstFirst(list.Workloads)
	list.Total = len(list.Workloads)
	list.Workloads = slices.Clone(list.Workloads[:min(list.Total, q.Limit)])
	for i := range list.Workloads { // The order does not depend on versions, so only the listed workloads need them.
		w := &list.Workloads[i]
		w.Version = all.workloads[w.Ref()].Version()
	}
	return list
}

func selects(q apiv1.HealthRequest, w state.Ref) bool {
	isNamed := q.Workload.Name == "" || workload.Is(q.Workload, state.Owner{Kind: w.Kind, Name: w.Name})
	return isNamed && strings.Contains(w.Namespace+"/"+w.Name, q.Text)
}

const (
	// notableErrors is the share of failed requests that ranks a workload above those without a symptom.
	notableErrors = 0.01
	// recentRestart is how long a restart does that, in seconds.
	recentRestart = 3600
)

// sortWorstFirst sorts workloads by their worst problem, then by their symptoms, and then by name.
func sortWorstFirst(all []apiv1.WorkloadHealth) {
	recent := time.Now().Unix() - recentRestart
	slices.SortFunc(all, func(a, b apiv1.WorkloadHealth) int {
		if order := compareProblems(a.Problems, b.Problems); order != 0 {
			return order
		}
		return cmp.Or(
			cmp.Compare(unreadyShare(&b), unreadyShare(&a)),
			cmp.Compare(errorShare(&b), errorShare(&a)),
			cmp.Compare(max(b.LastRestart, recent), max(a.LastRestart, recent)),
			cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind),
		)
	})
}

// compareProblems orders lists by the severity and the type of their first problem. An empty list is last.
func compareProblems(a, b []problems.Problem) int {
	if len(a) == 0 || len(b) == 0 {
		return cmp.Compare(len(b), len(a))
	}
	typeOrder := cmp.Compare(slices.Index(problems.Types, a[0].Type), slices.Index(problems.Types, b[0].Type))
	return cmp.Or(cmp.Compare(a[0].Severity, b[0].Severity), typeOrder) // "critical" precedes "warning"
}

func unreadyShare(w *apiv1.WorkloadHealth) float64 {
	if !w.Readiness.Lacks() {
		return 0
	}
	return 1 - float64(w.Readiness.Ready)/float64(w.Readiness.Desired)
}

// errorShare returns the share of failed requests if that is notable, and otherwise 0.
func errorShare(w *apiv1.WorkloadHealth) float64 {
	hasRatio := w.Traffic != nil && w.Traffic.ErrorRatio != nil
	if !hasRatio || *w.Traffic.ErrorRatio < notableErrors {
		return 0
	}
	return *w.Traffic.ErrorRatio
}
