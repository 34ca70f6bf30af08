package promql

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/limits"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/plan"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// maxFetches is how many selectors of a query are read at a time. Each has its own goroutines
// and buffers for the nodes.
const maxFetches = 8

// An evaluation is one query of the engine, and the [storage.Queryable] that the query reads. It
// reads all selectors and reserves the engine's memory before the engine computes anything.
type evaluation struct {
	*querier
	query promql.Query
	plans []*plan.Plan
	// pushdowns and sides hold the results of the plans that have one.
	pushdowns map[*plan.Pushdown]*pushdown
	sides     map[*plan.Side]*side
	// awaitPushdowns waits for the results of all pushdowns. Its first call queries the nodes.
	awaitPushdowns func() error

	statement *parser.EvalStmt
	selectors []*parser.VectorSelector // in the order in which the engine selects them
	nested    map[parser.Expr]bool     // the selectors within subqueries
	sets      map[parser.Expr]*seriesset.Set
	// fetchers has one function for all equal selectors of recorded series.
	fetchers map[recordedSelection]fetchFunc
	reserved int64 // bytes reserved for the engine
	fetches  *batch.Group
	// abort stops the engine and the fetches with an error.
	abort context.CancelCauseFunc
}

// run executes the query.
func (e *evaluation) run(ctx context.Context) *promql.Result {
	ctx, e.abort = context.WithCancelCause(ctx)
	defer e.abort(nil)
	e.preparePlans(ctx)
	e.fetches = batch.NewGroup(ctx, maxFetches)
	e.statement, _ = e.query.Statement().(*parser.EvalStmt)
	e.sets = map[parser.Expr]*seriesset.Set{}
	e.fetchers = map[recordedSelection]fetchFunc{}
	e.nested = map[parser.Expr]bool{}
	parser.Inspect(e.statement.Expr, func(n parser.Node, path []parser.Node) error {
		if v, ok := n.(*parser.VectorSelector); ok {
			e.selectors = append(e.selectors, v)
			e.nested[v] = slices.ContainsFunc(path, func(n parser.Node) bool { _, ok := n.(*parser.SubqueryExpr); return ok })
			e.hasSubquery = e.hasSubquery || e.nested[v]
		}
		return nil
	})
	if len(e.selectors) == 0 {
		e.reserve(ctx)
	}
	result := e.query.Exec(ctx)
	if result.Err != nil && errors.Is(ctx.Err(), context.Canceled) {
		result.Err = context.Cause(ctx)
	}
	e.abort(nil)
	e.fetches.Wait()
	return result
}

// reserve waits for the selectors, and reserves the memory that the engine needs for them.
func (e *evaluation) reserve(ctx context.Context) {
	e.fetches.Wait()
	if ctx.Err() != nil {
		return
	}
	bytes, err := limits.EngineMemory(ctx, e.statement, e.sets, e.cfg.Resolution)
	if err == nil {
		e.reserved = bytes
		err = e.memory.Reserve(bytes)
	}
	if err != nil {
		e.abort(err)
	}
}

// release closes the query, and returns its memory to the session.
func (e *evaluation) release() {
	e.query.Close()
	e.memory.Release(e.reserved)
	for _, set := range e.sets {
		set.Release()
	}
	e.releasePlans()
}

// Querier implements [storage.Queryable].
func (e *evaluation) Querier(int64, int64) (storage.Querier, error) { return e, nil }

// Select implements [storage.Querier]. The engine calls it for all selectors before it reads
// any set, so the sets are filled concurrently, and the last call waits for all of them.
func (e *evaluation) Select(ctx context.Context, _ bool, hints *storage.SelectHints, ms ...*labels.Matcher) storage.SeriesSet {
	set := e.newSet()
	v := e.selectors[len(e.sets)]
	e.sets[v] = set
	if hints.Range == 0 && hints.Step > 0 {
		hints.End = e.lastStep(v, e.nested[v], hints)
	}
	fetch := e.fetcher(ctx, ms, hints, set)
	e.fetches.Go(func() {
		err := obs.Guard(e.log, func() error { return fetch(ctx, set) })
		if err != nil && ctx.Err() == nil {
			e.abort(err)
		}
	})
	if len(e.sets) == len(e.selectors) {
		e.reserve(ctx)
	}
	return set
}

// A recordedSelection identifies a range selector of recorded series within an evaluation.
type recordedSelection struct {
	matchers           string
	start, end, window int64
	onlyTotals         bool
}

// fetcher returns the function that fills the set of a selector. Equal ranges of recorded series are computed once, because
// Sloth divides the sum of a month of them by their count.
func (e *evaluation) fetcher(ctx context.Context, ms model.Matchers, hints *storage.SelectHints, own *seriesset.Set) fetchFunc {
	if p := e.planned(ms); p != nil {
		return func(ctx context.Context, set *seriesset.Set) error { return e.fetchPlan(ctx, p, set) }
	}
	if hints.Range == 0 || !e.resolver.OnlyRecorded(ctx, ms) {
		return func(ctx context.Context, set *seriesset.Set) error { return e.fetchAll(ctx, ms, hints, set) }
	}
	key := recordedSelection{fmt.Sprint([]*labels.Matcher(ms)), hints.Start, hints.End, hints.Range, needsOnlyTotals(hints)}
	if e.fetchers[key] == nil {
		fetched := once(ctx, func() error { return e.fetchAll(ctx, ms, hints, own) })
		e.fetchers[key] = func(_ context.Context, set *seriesset.Set) error {
			err := fetched()
			if err == nil && set != own {
				set.Series = slices.Clone(own.Series)
			}
			return err
		}
	}
	return e.fetchers[key]
}
