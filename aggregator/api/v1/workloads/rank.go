package workloads

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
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

// Rank implements [apiv1.Rankings].
func (s *Source) Rank(ctx context.Context, q apiv1.TopRequest, respond func(*top.Ranking, *coverage.Coverage)) (err error) {
	if q.Selector != (apiv1.PodSelector{}) {
		q.Selection = &workload.Selection{Period: q.Period, Workload: q.Selector.Workload}
		if q.Selection.Labels, err = parseSelector(q.Selector.Labels); err != nil {
			return err
		}
	}
	if q.NeedsStates() {
		if err := s.check(ctx, q.Namespace); err != nil {
			return err
		}
	}
	deadline := time.Now().Add(q.Timeout)
	account, err := s.Memory.Open(ctx, 0, q.Timeout/2)
	if err != nil {
		return err
	}
	defer account.Close()
	var ranking *top.Ranking
	var covered coverage.Coverage
	err = account.Do(ctx, q.Timeout/2, func(ctx context.Context) (err error) {
		ranking, err = top.Rank(q.Request, s.runner(ctx, &q, deadline, &covered), account.Reserve)
		return cmp.Or(err, ctx.Err())
	})
	if large, ok := errors.AsType[*budget.TooLargeError](err); ok {
		return query.Errorf(query.Invalid, "the ranking needs more than %s of memory, the budget of one query: use a lower limit, a longer step or a namespace", obs.Bytes(large.Limit))
	} else if err != nil {
		return err
	}
	if !q.NeedsStates() {
		if q.Of != top.Nodes {
			ranking.StatesError = covered.UnwatchedText()
		}
		covered.Unwatched = nil
	}
	respond(ranking, &covered)
	return nil
}

// runner returns a runner for the fleet that keeps the coverage of its runs in covered.
func (s *Source) runner(ctx context.Context, q *apiv1.TopRequest, deadline time.Time, covered *coverage.Coverage) top.Runner {
	began := time.Now()
	var first time.Duration // how long the first run took
	return func(o *top.Operation, nodes []string, add func(string, []byte) error) (err error) {
		f := state.Filter{Period: q.Period, Kinds: []state.Kind{state.KindPod}, Namespace: q.Namespace}
		if q.Of == top.Nodes {
			f.Kinds = []state.Kind{state.KindNode}
		}
		if q.Node != "" {
			f.Where = f.Where.And(model.NodeLabel, []string{q.Node})
		}
		if q.Text == "" || q.NeedsStates() {
			f = scheduled(f)
		}
		if nodes == nil { // A quarter of the time is left for a second run.
			*covered, err = s.Fleet.States(ctx, states.Query{Filter: f, Top: o}, time.Until(deadline)*3/4, add)
			first = time.Since(began)
			return err
		}
		// A piece must not time out, because its nodes would then count as missing.
		if (q.Of == top.Namespaces || q.Of == top.Workloads) && time.Until(deadline) < max(2*first, q.Timeout/4) {
			return top.ErrNoTime
		}
		f.Where = f.Where.And(model.NodeLabel, nodes)
		second, err := s.Fleet.States(ctx, states.Query{Filter: f, Top: o}, time.Until(deadline), add)
		if len(second.Missing) > 0 {
			var both coverage.Union
			both.Add(covered)
			both.Add(&second)
			all := both.Coverage()
			all.Asked, all.LeftOut = covered.Asked, covered.LeftOut
			*covered = all
		}
		return err
	}
}
