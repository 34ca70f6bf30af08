// Package problem serves /api/v1/problem. It gathers the facts that package problems checks.
//
// The current states and the newest samples are in memory, and past OOM kills in the fleet's cache. The searches for full
// volumes, throttling and leaks join the rules' round. A request therefore queries agents only about single pods and volumes.
package problem

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The checks by the facts that they need.
var (
	ofNodes     = []problems.Type{problems.NodeNotReady, problems.NodeMissing, problems.NodeHot, problems.Retention}
	ofPodStates = []problems.Type{problems.CrashLoop, problems.OOMKill, problems.CannotStart, problems.Pending, problems.NearMemoryLimit, problems.MemoryLeak}
)

// whyUnreachable is the reason why states are unchecked during an outage of the API server.
const whyUnreachable = "the API server is unreachable"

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

	kills  cache[foundKills]
	onsets cache[int64]
	// leaksOfAll has the search of the whole cluster, which other scopes must not displace from the cache.
	leaks, leaksOfAll cache[foundLeaks]
	turns             turns
}

// fetched holds the data for which a run may wait. It is small, or shared with other runs.
type fetched struct {
	// nodes and pods are nil if the caller may not see them.
	nodes, pods *newestSamples
	kills       foundKills
	// search is nil if it has timed out.
	search   *searchResult
	leaks    foundLeaks
	requests problems.RequestFindings
}

func (f *fetched) close() {
	f.nodes.close()
	f.pods.close()
}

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

// Select implements [apiv1.Problems].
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

// selectsAll reports whether the request is for all namespaces, and the caller may see them.
func (r *run) selectsAll() bool { return r.request.Namespace == "" && r.pods.SeesAll() }

// needs reports whether the selected pods may depend on a node. An empty name stands for any node.
func (r *run) needs(node string) bool {
	if node == "" || r.selectsAll() || !r.covered.AllWatched() {
		return true
	}
	return r.nodesOfPods()[node]
}

func (r *run) nodesOfPods() map[string]bool {
	if r.hosts == nil {
		r.hosts = map[string]bool{}
		for _, o := range r.facts.Pods {
			r.hosts[o.Pod.Node] = true
		}
		delete(r.hosts, "")
	}
	return r.hosts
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

func (r *run) authorize(ctx context.Context) (err error) {
	scope := r.Fleet.Policy().Scope(ctx)
	r.pods, err = scope.Samples(ctx, query.Subject{Pods: true, Namespace: r.request.Namespace})
	if err = cmp.Or(err, r.pods.Refusal); err != nil || r.request.Namespace != "" {
		return err
	}
	if r.pods.Empty() {
		others := []problems.Type{problems.VolumeFull, problems.Throttled, problems.NoReadyPod}
		r.skip("you may not see the pods of any namespace", slices.Concat(ofPodStates, others, ofAutoscalers)...)
	}
	if r.omitsNodes {
		return nil
	}
	if r.request.Node != "" {
		named, err := scope.Samples(ctx, query.Subject{Node: r.request.Node})
		if err = cmp.Or(err, named.Refusal); err != nil {
			return err
		}
	}
	r.nodes, err = scope.Samples(ctx, query.Subject{})
	if r.nodes.Empty() {
		r.skip("you may not see nodes", ofNodes...)
	}
	return err
}

// leftOut returns the notes about the data that the caller may not see.
func (r *run) leftOut() []string {
	var notes coverage.Coverage
	r.pods.Redact(&notes)
	if r.request.Namespace == "" && !r.omitsNodes {
		r.nodes.Redact(&notes)
	}
	return notes.LeftOut
}

// readStates reads the current pods and nodes.
func (r *run) readStates(ctx context.Context) (err error) {
	f := &r.facts
	f.Pods, f.Nodes = map[problems.Name]*state.Object{}, map[string]*state.Object{}
	filter := state.Filter{Period: r.since(0), Namespace: r.request.Namespace, Kinds: []state.Kind{state.KindPod, state.KindNode}}
	r.covered.Unwatched, err = r.Fleet.Current(ctx, filter, func(log state.Log) {
		for i := range log.Histories {
			switch h := &log.Histories[i]; {
			case h.Ended() != 0:
			case h.Kind == state.KindNode:
				f.Nodes[h.Name] = h.Last()
			default:
				f.Pods[problems.Name{Namespace: h.Namespace, Name: h.Name}] = h.Last()
			}
		}
	})
	for _, u := range r.covered.Unwatched {
		why := u.Why
		if f.APIServer.UnreachableSince != 0 {
			why = whyUnreachable
		}
		if u.Kind != string(state.KindNode) {
			r.skip(why, append(slices.Clone(ofPodStates), problems.Throttled)...)
		} else if !r.omitsNodes {
			r.skip(why, problems.NodeNotReady)
		}
	}
	return err
}

// readAPIServer reads the state of the API server. An outage concerns every caller, but only an administrator can mend a watch.
func (r *run) readAPIServer() {
	if r.APIServer == nil {
		return
	}
	r.facts.APIServer = r.APIServer()
	if r.nodes.Empty() {
		r.facts.APIServer.Watches = nil
	}
}

func (r *run) readAlerts(ctx context.Context) (err error) {
	if r.Alerts == nil {
		return nil
	}
	r.facts.Alerts, r.alerting, err = r.Alerts.Problems(ctx, r.request.Namespace)
	if errors.Is(err, problems.ErrAlertsNotRestored) {
		r.alertsUnchecked = true
		return nil
	}
	return err
}

// readShortages reads the forecast for the retention. It names nodes, so it needs the right to see them.
func (r *run) readShortages() {
	if r.Shortages == nil || r.nodes.Empty() {
		return
	}
	shortages, err := r.Shortages()
	if err != nil {
		r.skip(err.Error(), problems.Retention)
	}
	r.facts.Shortages = shortages
}

// since returns the last seconds, and the time in which the query runs.
func (r *run) since(seconds int64) period.Period {
	return period.Period{From: r.facts.Now - seconds, To: r.deadline.Unix() + 1}
}
