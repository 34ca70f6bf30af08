package problem

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The checks by the facts that they need.
var (
	ofNodes     = []problems.Type{problems.NodeNotReady, problems.NodeFlapping, problems.NodeMissing, problems.NodeHot, problems.Retention}
	ofPodStates = []problems.Type{problems.CrashLoop, problems.OOMKill, problems.CannotStart, problems.Pending, problems.NearMemoryLimit, problems.MemoryLeak}
)

// A Fleet queries samples and states. *fleet.Scoped implements it.
type Fleet interface {
	query.Source
	States(ctx context.Context, q states.Query, timeout time.Duration, add func(node string, record []byte) error) (coverage.Coverage, error)
	Current(ctx context.Context, f state.Filter, visit func(state.Log)) ([]coverage.Absence, error)
	Unrecorded(kind state.Kind) error
	CachesEvents() bool
	Policy() query.Policy
}

// Alerts returns the firing alerts that the caller may see. alerts.Source implements it.
type Alerts interface {
	Problems(ctx context.Context, namespace string) ([]problems.Firing, *problems.Alerting, error)
}

// A Source serves queries for problems. It is safe for concurrent use, and must not be copied.
type Source struct {
	Fleet  Fleet
	Search *Search
	// Leaks, Onsets, Requests and Alerts may be nil.
	Leaks    Leaks
	Onsets   Onsets
	Requests Requests
	Alerts   Alerts
	// Resolution is the sampling interval.
	Resolution time.Duration
	// Timeout is the default timeout. The result of a query with a shorter one is not cached.
	Timeout time.Duration
	// Allocatable, if not nil, returns the resources that a node offers to pods.
	Allocatable func(node string) model.Resources
	// Shortages, if not nil, returns the limits that may not last for the retention. Its error is shown to callers.
	Shortages func() ([]problems.Shortage, error)
	// APIServer, if not nil, returns what cannot be read from the API server.
	APIServer func() problems.APIServer
	// Running, if not nil, returns the findings for all namespaces.
	Running func() *problems.RunningFindings

	kills  cache[foundKills]
	onsets cache[int64]
	// leaksOfAll has the search of the whole cluster, which other scopes must not displace from the cache.
	leaks, leaksOfAll cache[foundLeaks]
	turns             turns
}

// Select implements [apiv1.ProblemSource].
func (s *Source) Select(ctx context.Context, q apiv1.ProblemRequest) (problems.List, coverage.Coverage, error) {
	r := s.newRun(q)
	var list problems.List
	var listedPods map[problems.Name]*state.Object
	err := r.gather(ctx, func(f *problems.Facts) {
		list = problems.Find(f, q.Limit)
		list.NoPods = q.Namespace != "" && len(f.Pods) == 0 && r.covered.AllWatched()
		listedPods = r.listedPods(list.Problems)
	})
	if err != nil {
		return problems.List{}, coverage.Coverage{}, err
	}
	r.facts.Pods = listedPods
	r.addOnsets(ctx, list.Problems)
	list.Unchecked = r.unchecked
	list.Alerting = r.alerting
	err = r.explain(ctx, list.Problems)
	return list, r.covered, err
}

// WorkloadFacts calls use with the facts that concern workloads, and returns what they lack. The facts of all pods take much
// memory, so use must neither keep them nor wait.
func (s *Source) WorkloadFacts(ctx context.Context, q apiv1.ProblemRequest, use func(*problems.Facts, *coverage.Coverage)) ([]problems.Unchecked, coverage.Coverage, error) {
	r := s.newRun(q)
	r.omitsNodes = true
	err := r.gather(ctx, func(f *problems.Facts) { use(f, &r.covered) })
	return r.unchecked, r.covered, err
}

// listedPods returns the current pods that some problems name.
func (r *run) listedPods(listed []problems.Problem) map[problems.Name]*state.Object {
	pods := map[problems.Name]*state.Object{}
	for i := range listed {
		name := problems.Name{Namespace: listed[i].Namespace, Name: listed[i].Name}
		if o := r.facts.Pods[name]; o != nil {
			pods[name] = o
		}
	}
	return pods
}
