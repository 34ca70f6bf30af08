package promql

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A ruleRun is the evaluation of a user's rule for one selector.
type ruleRun struct {
	rule     *recording.Entry
	matchers model.Matchers
	timing   timing

	// series is empty if err is set. bytes is its size, which no account counts yet.
	series   recordedSeries
	bytes    int64
	warnings annotations.Annotations
	err      error
}

// evaluate sets the outcome. The evaluation may use maxBytes of memory.
func (r *ruleRun) evaluate(ctx context.Context, q *querier, maxBytes int64) {
	expr, err := r.rule.Expansion(r.matchers)
	if err != nil {
		r.err = &InvalidError{err}
		return
	}
	attempt := func(rules *recording.Set) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return q.memory.DoPart(ctx, maxBytes, func(ctx context.Context, memory *budget.Account) error {
			return r.compute(ctx, q.inRule(rules, memory), expr)
		})
	}
	rules := q.resolver.Recordings.For(r.rule.Namespace)
	err = attempt(rules)
	if err == nil {
		return
	}
	// A namespace could otherwise stop a trusted rule, with series that make its joins ambiguous.
	if !endsQuery(err) && mixesTrust(rules, expr) && attempt(rules.Trusted()) == nil {
		q.session.failures.add("", fmt.Errorf("recording rule %s is evaluated without the rules of untrusted namespaces: %w", r.rule.Name, err))
		return
	}
	r.err = fmt.Errorf("recording rule %s: %w", r.rule.Name, cmp.Or(context.Cause(ctx), err))
}

// mixesTrust reports whether a selector of an expression matches both trusted and foreign rules.
func mixesTrust(rules *recording.Set, expr parser.Expr) bool {
	for _, ms := range parser.ExtractSelectors(expr) {
		matching := rules.Matching(ms)
		if slices.ContainsFunc(matching, rules.IsForeign) && slices.ContainsFunc(matching, rules.Owns) {
			return true
		}
	}
	return false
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
	found := map[labels.Labels][]promql.FPoint{}
	add := func(s promql.Series) error {
		l, err := r.rule.LabelsOf(s.Metric)
		if err != nil || len(s.Floats) == 0 || !r.matchers.MatchSeries(l) {
			return err
		}
		joined := slices.Concat(found[l], s.Floats)
		slices.SortFunc(joined, func(a, b promql.FPoint) int { return cmp.Compare(a.T, b.T) })
		found[l] = slices.CompactFunc(joined, func(a, b promql.FPoint) bool { return a.T == b.T })
		if len(found[l]) < len(joined) {
			return fmt.Errorf("its result has several series with the labels %s", l)
		}
		return set.Reserve(seriesset.EntryBytes + int64(l.ByteSize()) + int64(len(s.Floats))*seriesset.PointBytes)
	}
	for _, at := range r.timing.evaluated {
		if at.Start == at.End {
			at.Every = 0 // An instant query has cheaper plans.
		}
		if err := q.evaluateRule(ctx, expr, at, set, add); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// recordedSeries holds the points of series, sorted by time.
type recordedSeries map[labels.Labels][]aggregate.Point

// merge adds the series of a later rule. If both have a point at some time, the first value wins.
func (all recordedSeries) merge(later recordedSeries) {
	staleLast := func(p aggregate.Point) int {
		if p.IsStale() {
			return 1
		}
		return 0
	}
	for l, points := range later {
		if earlier := all[l]; earlier != nil {
			points = slices.Concat(earlier, points)
			slices.SortStableFunc(points, func(a, b aggregate.Point) int { return cmp.Or(cmp.Compare(a.T, b.T), staleLast(a)-staleLast(b)) })
			points = slices.CompactFunc(points, func(a, b aggregate.Point) bool { return a.T == b.T })
		}
		all[l] = points
	}
}
