package promql

import (
	"context"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/plan"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// preparePlans creates the state of each plan. Nothing is computed until the engine selects a placeholder.
func (e *evaluation) preparePlans(ctx context.Context) {
	e.pushdowns = map[*plan.Pushdown]*pushdown{}
	e.sides = map[*plan.Side]*side{}
	var pushdowns []*pushdown
	for _, p := range e.plans {
		switch {
		case p.Pushdown != nil:
			one := &pushdown{Pushdown: p.Pushdown, memory: e.newSet()}
			e.pushdowns[p.Pushdown] = one
			pushdowns = append(pushdowns, one)
		case p.Side != nil:
			one := &side{Side: p.Side}
			one.evaluated = once(ctx, func() error { return one.evaluate(ctx, e, p.Steps) })
			e.sides[p.Side] = one
		}
	}
	e.awaitPushdowns = once(ctx, func() error { return e.runPushdowns(ctx, pushdowns) })
}

// planned returns the plan of a placeholder selector, or nil for an ordinary selector.
func (e *evaluation) planned(ms model.Matchers) *plan.Plan {
	i, ok := plan.Index(ms, len(e.plans))
	if !ok {
		return nil
	}
	return e.plans[i]
}

// fetchPlan adds the result of a plan to the set.
func (e *evaluation) fetchPlan(ctx context.Context, p *plan.Plan, set *seriesset.Set) error {
	if p.Side != nil {
		return e.sides[p.Side].fetch(e.querier, p.Steps, set)
	}
	if p.Objects != nil {
		return e.aggregateObjects(ctx, p.Objects, p.Steps, set)
	}
	if err := e.awaitPushdowns(); err != nil {
		return err
	}
	return e.pushdowns[p.Pushdown].fetch(ctx, e.querier, p.Steps, set)
}

// releasePlans returns the memory of the plans' results to the session.
func (e *evaluation) releasePlans() {
	for _, s := range e.sides {
		for _, part := range s.parts {
			part.result.evaluation.release()
		}
	}
	for _, p := range e.pushdowns {
		p.release()
	}
}

// planConfig returns the settings with which the session's queries are planned.
func (s *Session) planConfig() plan.Config {
	return plan.Config{
		Resolver: s.evaluator.resolver, Resolution: s.evaluator.cfg.Resolution,
		Lookback: s.opts.Lookback, DefaultLookback: s.defaultsLookback,
	}
}

// once returns a function that calls f the first time, and then returns the same result; see [batch.Once].
func once(ctx context.Context, f func() error) func() error {
	var o batch.Once
	return func() error { return o.Do(ctx, f) }
}
