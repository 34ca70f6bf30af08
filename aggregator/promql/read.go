package promql

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A querier reads the series of one operation. It implements [storage.Querier].
type querier struct {
	*Evaluator
	session *Session
	memory  *budget.Account
	period  Period        // the default time range; see [Session.Querier]
	points  *atomic.Int64 // raw samples read so far
	began   time.Time
	// measured is set if another system stores the samples. It gets no interpolated or extrapolated
	// points, because a later measurement may contradict them.
	measured bool
	// longMatrix is set if the query is a range selector of more than [denseMatrix].
	longMatrix bool
	// hasSubquery is set if any selector of the query is within a subquery.
	hasSubquery bool

	covered  *sharedUnion // see [Result.Coverage]
	earliest *earliestTime
	// warnsOnce is set if the warnings for covered replace those of the selectors.
	warnsOnce bool
}

func (s *Session) querier() *querier {
	return &querier{
		Evaluator: s.evaluator, session: s, memory: s.opts.Account, points: new(atomic.Int64), began: time.Now(),
		covered: s.newUnion(), earliest: newEarliestTime(),
	}
}

func (q *querier) newSet() *seriesset.Set { return &seriesset.Set{Memory: q.memory} }

// fetchAll adds the series that match to the set.
func (q *querier) fetchAll(ctx context.Context, ms model.Matchers, hints *storage.SelectHints, set *seriesset.Set) error {
	if err := q.session.checkPeriod(Period{hints.Start, hints.End}); err != nil {
		return err
	}
	m := q.resolver.Available(q.resolver.Resolve(ctx, ms))
	q = q.reading(m)
	recorded, err := q.recordedByName(m)
	if err != nil {
		return err
	}
	if err := q.fetchStored(ctx, m, hints, set); err != nil {
		return err
	}
	for _, r := range m.Rules {
		if err := q.fetchRule(ctx, r, ms, hints, set); err != nil {
			return err
		}
	}
	for _, rules := range recorded {
		if err := q.fetchRecorded(ctx, rules, m, hints, set); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// fetchStored adds the series that no rule computes. It reads the scraped series beside the others, so that a selector
// of both, such as up, needs only one round.
func (q *querier) fetchStored(ctx context.Context, m selector.Selector, hints *storage.SelectHints, set *seriesset.Set) error {
	if !m.Scraped {
		return q.fetchBuiltin(ctx, m, hints, set)
	}
	scraped := q.newSet()
	var scrapedErr error
	reading := batch.NewGroup(ctx, 1)
	reading.Go(func() {
		scrapedErr = obs.Guard(q.log, func() error { return q.fetchScraped(ctx, m, hints, scraped) })
	})
	err := obs.Guard(q.log, func() error { return q.fetchBuiltin(ctx, m, hints, set) })
	reading.Wait()
	set.Absorb(scraped)
	return cmp.Or(err, scrapedErr)
}

// fetchBuiltin adds the series of the summary, of objects and of sources.
func (q *querier) fetchBuiltin(ctx context.Context, m selector.Selector, hints *storage.SelectHints, set *seriesset.Set) error {
	for _, s := range m.Samples {
		if err := q.fetch(ctx, s, hints, set); err != nil {
			return err
		}
	}
	if err := q.fetchObjects(ctx, m, hints, set); err != nil {
		return err
	}
	return q.fetchCollected(ctx, m, hints, set)
}

// selectFleet queries the fleet. The parts of the result end early when ctx does, so the caller
// must check ctx after it has read them.
func (q *querier) selectFleet(ctx context.Context, req query.Request) (*query.Result, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	req.AnyDelay = true
	a, err := q.fleet.Select(ctx, req)
	if err == nil {
		parts := a.Parts
		a.Parts = func(yield func(*query.Part, error) bool) {
			for p, err := range parts {
				if ctx.Err() != nil || !yield(p, err) {
					return
				}
			}
		}
	}
	return a, err
}

// isHidden reports whether err is about a namespace that is not served, or that the caller may not
// see. Such a namespace has no series.
func isHidden(err error) bool {
	known, ok := errors.AsType[*query.Error](err)
	return ok && (known.Code == query.NotFound || known.Code == query.Forbidden)
}

// in returns a querier with another view. It shares the limits and the coverage with q.
func (q *querier) in(v selector.View) *querier {
	other := q.resolver
	other.View = v
	return q.using(other)
}

// using is like in, for any variant of the resolver.
func (q *querier) using(r selector.Resolver) *querier {
	evaluator, session, other := *q.Evaluator, *q.session, *q
	evaluator.resolver = r
	session.evaluator = &evaluator
	other.Evaluator = &evaluator
	other.session = &session
	return &other
}

// reading returns the querier for a selector. A source that is off is no gap in the result if it has
// an approximation, or if the selector also matches other metrics.
func (q *querier) reading(m selector.Selector) *querier {
	otherRules := slices.ContainsFunc(m.Rules, func(r *catalog.Rule) bool { return len(m.Collected) > 0 || r.Name != m.Rules[0].Name })
	if len(m.Collected)+len(m.Rules) == 0 || len(m.Approximated)+len(m.Samples)+len(m.Hardware)+len(m.States) == 0 && !otherRules {
		return q
	}
	v := q.resolver.View
	v.Optional = true
	return q.in(v)
}

// firstStep returns the earliest time at which the engine may evaluate an instant selector.
func (q *querier) firstStep(hints *storage.SelectHints) int64 {
	return hints.Start + q.session.opts.Lookback.Milliseconds() - 1
}

// lastStep returns the last time at which the engine reads an instant selector with a step. The
// steps of a subquery are the multiples of its step, and do not depend on the query's start.
func (q *querier) lastStep(v *parser.VectorSelector, inSubquery bool, hints *storage.SelectHints) int64 {
	step := q.firstStep(hints)
	if inSubquery && v.Timestamp == nil {
		step = -v.OriginalOffset.Milliseconds()
	}
	return hints.End - ((hints.End-step)%hints.Step+hints.Step)%hints.Step
}
