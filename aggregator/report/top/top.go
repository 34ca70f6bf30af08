// Package top serves /api/v1/top. It sends the operation of a ranking to the nodes, keeps its coverage, and adds the fields
// readiness and statesError. Package pkg/report/top computes all other fields, on the nodes and in the merge.
package top

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/report/current"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// fewNamespaces is the highest limit that is likely to omit most pods. Few clusters have many more namespaces.
const fewNamespaces = 50

// A Source implements [apiv1.TopSource]. It is safe for concurrent use.
type Source struct {
	podlog.Reader
	// Objects, if not nil, supplies the current readiness.
	Objects current.Objects
}

// Rank implements [apiv1.TopSource].
func (s *Source) Rank(ctx context.Context, q apiv1.TopRequest, respond func(*top.Ranking, *coverage.Coverage)) (err error) {
	if q.Selector != (apiv1.PodSelector{}) {
		q.Selection = &workload.Selection{Period: q.Period, Workload: q.Selector.Workload}
		if q.Selection.Labels, err = podlog.ParseSelector(q.Selector.Labels); err != nil {
			return err
		}
	}
	if q.NeedsStates() {
		if err := s.Check(ctx, q.Namespace); err != nil {
			return err
		}
	}
	q.Shortlist = needsShortlist(&q)
	deadline := time.Now().Add(q.Timeout)
	err = s.rank(ctx, q, deadline, respond)
	if errors.Is(err, fleet.ErrCacheConflict) {
		err = s.rank(fleet.Uncached(ctx), q, deadline, respond)
	}
	_, isTooLarge := errors.AsType[*budget.TooLargeError](err)
	hasBounds := q.Of == top.Namespaces || q.Of == top.Workloads
	if isTooLarge && hasBounds {
		q.MeansOnly = true
		err = s.rank(fleet.Uncached(ctx), q, deadline, respond)
	}
	if large, ok := errors.AsType[*budget.TooLargeError](err); ok {
		return query.Errorf(query.Invalid, "the ranking needs more than %s of memory, the budget of one query: use a lower limit, a longer step or a namespace", obs.Bytes(large.Limit))
	}
	return err
}

// needsShortlist reports whether a ranking of groups probably omits so many that a second run costs less than their curves.
func needsShortlist(q *apiv1.TopRequest) bool {
	if q.Namespace != "" || q.Node != "" {
		return false
	}
	if q.Of == top.Workloads {
		return q.Limit <= top.MaxNamedGroups
	}
	mayBeCached := current.EndsNow(q.To) && q.To-q.From <= top.CacheSeconds
	return q.Limit <= fewNamespaces && !mayBeCached
}

// rank computes a ranking within the memory budget.
func (s *Source) rank(ctx context.Context, q apiv1.TopRequest, deadline time.Time, respond func(*top.Ranking, *coverage.Coverage)) error {
	account, err := s.Memory.Open(ctx, 0, time.Until(deadline)/2)
	if err != nil {
		return err
	}
	defer account.Close()
	var ranking *top.Ranking
	var covered coverage.Coverage
	err = account.Do(ctx, time.Until(deadline)/2, func(ctx context.Context) (err error) {
		ranking, err = top.Rank(q.Request, s.runner(ctx, &q, deadline, &covered), account.Reserve)
		return cmp.Or(err, ctx.Err())
	})
	if err != nil {
		return err
	}
	if !q.NeedsStates() {
		if q.Of != top.Nodes {
			ranking.StatesError = covered.UnwatchedText()
		}
		covered.Unwatched = nil
	}
	if s.Objects != nil && current.EndsNow(q.To) {
		s.addReadiness(ctx, &q, ranking)
	}
	respond(ranking, &covered)
	return nil
}

// probe runs an operation with probes. A failure does not change the coverage, because the first run has
// counted all samples, and the ranking reports the peaks that remain uncertain.
func (s *Source) probe(ctx context.Context, q states.Query, timeout time.Duration, add func(string, []byte) error) error {
	if timeout <= 0 {
		return top.ErrIncomplete
	}
	covered, err := s.Fleet.ParallelStates(ctx, q, timeout, add)
	if err != nil || !covered.AllResponded() {
		return top.ErrIncomplete
	}
	return nil
}

// runner returns a runner for the fleet that keeps the coverage of its runs in covered.
func (s *Source) runner(ctx context.Context, q *apiv1.TopRequest, deadline time.Time, covered *coverage.Coverage) top.Runner {
	return func(o *top.Operation, nodes []string, add func(string, []byte) error) (err error) {
		f := state.Filter{Period: q.Period, Kinds: []state.Kind{state.KindPod}, Namespace: q.Namespace}
		if q.Of == top.Nodes {
			f.Kinds = []state.Kind{state.KindNode}
		}
		if q.Node != "" {
			f.Where = f.Where.And(model.NodeLabel, []string{q.Node})
		}
		if q.Text == "" || q.NeedsStates() {
			f = podlog.Scheduled(f)
		}
		if nodes == nil { // A quarter of the time is left for a second run.
			*covered, err = s.Fleet.ParallelStates(ctx, states.Query{Filter: f, Top: o}, time.Until(deadline)*3/4, add)
			return err
		}
		f.Where = f.Where.And(model.NodeLabel, nodes)
		if len(o.Probes) > 0 {
			// An eighth of the time is left for the response.
			return s.probe(ctx, states.Query{Filter: f, Top: o}, time.Until(deadline)-q.Timeout/8, add)
		}
		timeout := time.Until(deadline)
		if !o.Curves { // More runs may follow for groups.
			timeout = timeout * 3 / 4
		}
		later, err := s.Fleet.ParallelStates(ctx, states.Query{Filter: f, Top: o}, timeout, add)
		addFailures(covered, &later)
		return err
	}
}

// addFailures adds the coverage of a later run, if that has lacked more than the earlier runs.
func addFailures(covered, later *coverage.Coverage) {
	if later.WholeExceptSampleGaps() {
		return
	}
	var union coverage.Union
	union.Add(covered)
	before := union.Coverage()
	union.Add(later)
	after := union.Coverage()
	isSameFailure := func(a, b coverage.Missing) bool {
		return a.Node == b.Node && a.Outcome == b.Outcome && a.Partly == b.Partly
	}
	hasSameNodes := slices.EqualFunc(before.Missing, after.Missing, isSameFailure)
	hasSamePeriods := slices.Equal(before.Lost, after.Lost) && slices.Equal(before.Unwatched, after.Unwatched)
	if hasSameNodes && hasSamePeriods {
		return
	}
	after.Asked = covered.Asked
	after.LeftOut = covered.LeftOut
	after.Unsupported = covered.Unsupported
	*covered = after
}

// addReadiness sets the readiness of the pods or workloads of a ranking.
func (s *Source) addReadiness(ctx context.Context, q *apiv1.TopRequest, ranking *top.Ranking) {
	switch q.Of {
	case top.Workloads:
		ranking.Readiness = current.WorkloadReadiness(ctx, s.Objects, q.Namespace, ranking.Objects())
	case top.Pods:
		ranking.Readiness = current.PodReadiness(ctx, s.Objects, q.Namespace, ranking.Objects(), ranking.Nodes())
	}
}
