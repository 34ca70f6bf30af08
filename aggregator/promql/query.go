package promql

import (
	"context"
	"time"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/annotations"
	"github.com/prometheus/prometheus/util/stats"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/limits"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/plan"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A Result is the result of a query.
type Result struct {
	// Value is a vector, matrix, scalar or string of Prometheus' package promql.
	Value parser.Value
	// Warnings holds the engine's annotations, a warning for each cause of missing data, and an info if the query
	// reaches before the history. See [Texts].
	Warnings annotations.Annotations
	// Coverage is the union of the selectors' coverages. It is zero, and thus complete, if no
	// node was queried. KnownSince is set together with the info.
	Coverage coverage.Coverage
	// FailedRules has the recording rules whose series may be missing.
	FailedRules map[recording.ID]bool
	// ReadsOthers is set if trusted rules have read more than the caller may see. Anything that Coverage lacks may then
	// affect any series.
	ReadsOthers bool
	// LacksBuckets is set if the query, or a recording rule that it reads, has the warning [WhyNoBuckets].
	LacksBuckets bool

	evaluation *evaluation
}

// Close lets the engine reuse the memory of Value, which becomes invalid. Calling it is optional.
func (r *Result) Close() {
	if r.evaluation != nil {
		r.evaluation.query.Close()
	}
}

// Stats returns the engine's timings and sample counts. The samples that nodes have aggregated
// count as the values that they returned.
func (r *Result) Stats() stats.QueryStats { return stats.NewQueryStats(r.evaluation.query.Stats()) }

// matrix returns the series of a vector or a matrix.
func (r *Result) matrix() promql.Matrix {
	matrix, _ := r.Value.(promql.Matrix)
	vector, _ := r.Value.(promql.Vector)
	for _, s := range vector {
		matrix = append(matrix, promql.Series{Metric: s.Metric, Floats: []promql.FPoint{{T: s.T, F: s.F}}})
	}
	return matrix
}

// Instant evaluates a query at one time.
func (s *Session) Instant(ctx context.Context, text string, t time.Time) (*Result, error) {
	s.instant = true
	defer func() { s.instant = false }()
	return s.withFailures(s.evaluate(ctx, text, t, t, 0))
}

// Range evaluates a query at each step from start to end. The range must pass [CheckRange].
func (s *Session) Range(ctx context.Context, text string, start, end time.Time, step time.Duration) (*Result, error) {
	if err := CheckRange(start, end, step); err != nil {
		return nil, err
	}
	return s.withFailures(s.evaluate(ctx, text, start, end, step))
}

// withFailures adds the failed recording rules to the result of a query.
func (s *Session) withFailures(r *Result, err error) (*Result, error) {
	if err != nil {
		return nil, err
	}
	s.failures.warn(&r.Warnings)
	r.FailedRules = s.failures.failed()
	r.ReadsOthers = s.readsOthers.Load()
	r.LacksBuckets = s.lacksBuckets.Swap(false)
	if r.LacksBuckets {
		r.Warnings.Add(errNoBuckets)
	}
	return r, nil
}

// CheckRange returns an [InvalidError] if Prometheus would reject a range query with these times.
func CheckRange(start, end time.Time, step time.Duration) error {
	switch {
	case end.Before(start):
		return Invalidf(`invalid parameter "end": end timestamp must not be before start time`)
	case step < time.Millisecond:
		return Invalidf(`invalid parameter "step": zero or negative query resolution step widths are not accepted. Try a positive integer`)
	case end.Sub(start)/step > aggregate.MaxSteps:
		return Invalidf("exceeded maximum resolution of 11,000 points per timeseries. Try decreasing the query resolution (?step=XX)")
	}
	return nil
}

// evaluate parses, plans and runs a query. A step of 0 makes it an instant query.
func (s *Session) evaluate(ctx context.Context, text string, start, end time.Time, step time.Duration) (*Result, error) {
	e := s.evaluator
	expr, err := s.parse(ctx, text)
	if err != nil {
		return nil, err
	}
	if err := syntax.ResolveDurations(expr, start, end, step); err != nil {
		return nil, Invalidf(`invalid parameter "query": %w`, err)
	}
	for _, ms := range parser.ExtractSelectors(expr) {
		if err := s.checkUnloaded(ms); err != nil {
			return nil, err
		}
	}
	ofNative, err := s.checkNative(ctx, expr)
	if err != nil {
		return nil, err
	}
	ofUnmatched, err := s.matchRecorded(ctx, expr)
	if err != nil {
		return nil, err
	}
	infos := ratesOfGauges(expr) // before the planner modifies expr
	if err := limits.CheckSubqueries(expr, end.Sub(start).Seconds(), e.cfg.Resolution, e.cfg.MaxSamples); err != nil {
		return nil, &InvalidError{err}
	}
	reach := max(longestRange(expr), s.opts.Lookback.Milliseconds())
	if err := s.checkPeriod(Period{start.UnixMilli() - reach, end.UnixMilli()}); err != nil {
		return nil, err
	}
	q := &evaluation{querier: s.querier()}
	q.warnsOnce = true
	steps := seriesset.Steps{Start: start.UnixMilli(), End: end.UnixMilli(), Every: step.Milliseconds()}
	q.earliest.addSelectors(expr, steps.Start, steps) // before subqueries are shortened
	if m, ok := syntax.Unwrap(expr).(*parser.MatrixSelector); ok {
		q.longMatrix = m.Range > denseMatrix
	}
	if step == 0 {
		syntax.ResolveTime(expr, start)
		if err := q.shortenSubqueries(ctx, expr, start.UnixMilli()); err != nil {
			return nil, err
		}
	}
	rewritten := expr
	if !e.cfg.NoPushdown {
		rewritten, q.plans = plan.Rewrite(ctx, s.planConfig(), expr, steps)
		q.earliest.addPlans(q.plans)
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	options := promql.NewPrometheusQueryOpts(false, s.opts.Lookback)
	if step == 0 {
		q.query, err = e.engine.NewInstantQuery(ctx, q, options, rewritten.String(), start)
	} else {
		q.query, err = e.engine.NewRangeQuery(ctx, q, options, rewritten.String(), start, end, step)
	}
	if err != nil {
		return nil, Invalidf(`invalid parameter "query": %w`, err)
	}
	result := q.run(ctx)
	covered := q.covered.coverage()
	if result.Err == nil {
		result.Err = s.checkCoverage(covered, &result.Warnings)
	}
	if result.Err != nil {
		q.release()
		return nil, result.Err
	}
	if matrix, ok := result.Value.(promql.Matrix); ok && step > 0 && q.isEstimate(rewritten) {
		roundMatrix(matrix)
	}
	if q.lacksBuckets() {
		s.lacksBuckets.Store(true)
	}
	result.Warnings.Merge(ofNative)
	result.Warnings.Merge(ofUnmatched)
	if !isEmpty(result.Value) {
		result.Warnings.Merge(infos)
	}
	covered.KnownSince = q.knownSince()
	if covered.KnownSince != 0 {
		result.Warnings.Add(beforeHistory(covered.KnownSince))
	}
	return &Result{Value: result.Value, Warnings: result.Warnings, Coverage: *covered, evaluation: q}, nil
}

// isEmpty reports whether a result has no series.
func isEmpty(v parser.Value) bool {
	switch v := v.(type) {
	case promql.Vector:
		return len(v) == 0
	case promql.Matrix:
		return len(v) == 0
	}
	return false
}
