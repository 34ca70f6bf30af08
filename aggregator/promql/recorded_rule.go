package promql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

var errCycle = errors.New("it depends on itself, or ends a long chain, through the rules of other namespaces")

// A ruleRun is the evaluation of a user's rule for one selector.
type ruleRun struct {
	rule     *recording.Entry
	matchers model.Matchers
	timing   timing
	// reader is set if the rule is trusted, and reads more than the caller may see. matchers then include the reader's.
	reader *confinedReader
	// asWritten is the result of [recording.Set.ShowsAsWritten].
	asWritten bool
	// skipsCollisions is set if an earlier evaluation may fail alone; see [ruleValues].
	skipsCollisions bool

	// series is empty if err is set. bytes is its size, which no account counts yet.
	series   recordedSeries
	bytes    int64
	warnings annotations.Annotations
	err      error
}

// evaluate sets the outcome. The evaluation may use maxBytes of memory.
func (r *ruleRun) evaluate(ctx context.Context, q *querier, maxBytes int64) {
	expr, err := r.expansion(q)
	switch {
	case err != nil:
		r.err = &InvalidError{err}
	case r.reader != nil:
		r.evaluateForReader(ctx, q, expr, maxBytes)
	default:
		r.evaluateExpr(ctx, q, expr, maxBytes)
	}
}

// expansion returns the expression to evaluate.
func (r *ruleRun) expansion(q *querier) (parser.Expr, error) {
	// The checks of a set do not follow a trusted rule from one namespace to another.
	if slices.Contains(q.session.enclosing, r.rule) || len(q.session.enclosing) > expression.MaxDepth {
		return nil, fmt.Errorf("recording rule %s: %w", r.rule.Name, errCycle)
	}
	reader := cmp.Or(q.session.payer, r.reader)
	if reader == nil {
		return r.rule.Expansion(q.parser, r.matchers)
	}
	// If a reader's other matchers reached the series of other namespaces, warnings and errors would show which of those exist.
	namespaces := r.matchers.Only(model.NamespaceLabel)
	expr, err := r.rule.Expansion(q.parser, namespaces)
	if err != nil || len(reader.uncovered(r.rule, expr)) > 0 {
		return expr, err
	}
	return r.rule.Expansion(q.parser, namespaces.With(r.matchers.Without(model.NamespaceLabel)...))
}

// evaluateExpr is like evaluate, with the rights of the caller in ctx.
func (r *ruleRun) evaluateExpr(ctx context.Context, q *querier, expr parser.Expr, maxBytes int64) {
	rules := q.resolver.Recordings.ForRule(r.rule.Namespace, r.rule.Expr)
	foreign := foreignRules(rules, expr)
	r.skipsCollisions = len(foreign) == 0
	err := r.attempt(ctx, q, rules, expr, maxBytes)
	if err == nil {
		r.rule.NoteSuccess(r.timing.last())
		return
	}
	r.err = fmt.Errorf("recording rule %s: %w", r.rule.Name, cmp.Or(context.Cause(ctx), err))
	if !isCollision(err) {
		return
	}
	if len(foreign) == 0 {
		r.rule.NoteFailure(r.timing.last(), err)
		return
	}
	// A namespace must not stop a trusted rule with series that make its joins ambiguous.
	r.skipsCollisions = true
	if r.attempt(ctx, q, rules.Trusted(), expr, maxBytes) == nil && len(r.series) > 0 {
		for _, omitted := range foreign {
			q.session.failures.add(omitted.ID(), r.err)
		}
		r.err = nil
	}
}

// attempt sets the result, if an evaluation with some other rules succeeds.
func (r *ruleRun) attempt(ctx context.Context, q *querier, rules *recording.Set, expr parser.Expr, maxBytes int64) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return q.memory.DoPart(ctx, maxBytes, func(ctx context.Context, memory *budget.Account) error {
		inner := q.inRule(rules, memory)
		inner.session.enclosing = append(slices.Clip(q.session.enclosing), r.rule)
		if q.session.opts.inBatch && q.resolver.Recordings.IsForeign(r.rule) {
			inner.covered = q.session.newUnion()
			defer func() { q.addForeignCoverage(r.rule, inner.covered.coverage()) }()
		}
		return r.compute(ctx, inner, expr)
	})
}

// foreignRules returns those that an expression selects.
func foreignRules(rules *recording.Set, expr parser.Expr) (found []*recording.Entry) {
	for _, ms := range parser.ExtractSelectors(expr) {
		for _, r := range rules.Matching(ms) {
			if rules.IsForeign(r) {
				found = append(found, r)
			}
		}
	}
	return found
}

// inRule returns the querier for the expression of a user's rule. Its result must not depend on the caller's lookback.
func (q *querier) inRule(rules *recording.Set, memory *budget.Account) *querier {
	resolver := q.resolver
	resolver.Recordings = rules
	inner := q.using(resolver)
	inner.memory = memory
	inner.session.opts.Account = memory
	inner.session.opts.Lookback = q.defaultLookback()
	inner.session.defaultsLookback = true
	return inner
}

// compute evaluates the rule's expression, and sets the result if that succeeds.
func (r *ruleRun) compute(ctx context.Context, q *querier, expr parser.Expr) error {
	set := q.newSet()
	values, err := r.values(ctx, q, expr, set)
	if err != nil {
		return err
	}
	series := make(recordedSeries, len(values))
	var total int64
	for l, ofSeries := range values {
		points := r.timing.points(ofSeries)
		if len(points) == 0 {
			continue
		}
		bytes := seriesset.EntryBytes + int64(l.ByteSize()) + int64(cap(points))*seriesset.PointBytes
		if err := set.Reserve(bytes); err != nil {
			return err
		}
		series[l] = points
		total += bytes
	}
	r.series = series
	r.bytes = total
	r.warnings = set.Annotations
	return nil
}

// values returns the values of each matching series, sorted by time. set accounts for them, and gets the warnings.
func (r *ruleRun) values(ctx context.Context, q *querier, expr parser.Expr, set *seriesset.Set) (_ map[labels.Labels][]promql.FPoint, err error) {
	if r.rule.Namespace != "" {
		ctx, err = q.fleet.Policy().Scope(ctx).Confine(ctx, r.rule.Namespace)
		if isHidden(err) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
	}
	values := ruleValues{ruleRun: r, querier: q, expr: expr, set: set, found: map[labels.Labels][]promql.FPoint{}}
	if spans := r.timing.spans; spans != nil {
		if back, ok := q.resolver.Recordings.ReadsOnlyScrapedPast(expr); ok {
			read := subtotalRead{ruleValues: &values, spans: *spans, back: back}
			return values.found, read.run(ctx, r.timing.evaluated[0])
		}
	}
	for _, at := range r.timing.evaluated {
		if err := values.add(ctx, at); err != nil {
			return nil, err
		}
	}
	return values.found, nil
}

// recordedSeries holds the points of series, sorted by time.
type recordedSeries map[labels.Labels][]aggregate.Point

// merge adds the series of a later rule.
func (all recordedSeries) merge(later recordedSeries) {
	for l, points := range later {
		all[l] = mergePoints(all[l], points)
	}
}

// mergePoints returns the points of two parts of a series. If both have a point at some time, the first value wins.
func mergePoints(first, second []aggregate.Point) []aggregate.Point {
	if len(first) == 0 {
		return second
	}
	staleLast := func(p aggregate.Point) int {
		if p.IsStale() {
			return 1
		}
		return 0
	}
	points := slices.Concat(first, second)
	slices.SortStableFunc(points, func(a, b aggregate.Point) int { return cmp.Or(cmp.Compare(a.T, b.T), staleLast(a)-staleLast(b)) })
	return slices.CompactFunc(points, func(a, b aggregate.Point) bool { return a.T == b.T })
}
