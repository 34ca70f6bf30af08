package requests

import (
	"context"
	"time"

	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	promselector "github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Store has the series that a caller may see. [Evaluated] implements it.
type Store interface {
	// Range evaluates an expression at the ends of some equal parts of a span.
	Range(ctx context.Context, text string, p Span, parts int) (_ engine.Matrix, lacks []string, _ error)
	// Metrics returns the sorted names of the series that match in a span.
	Metrics(ctx context.Context, ms model.Matchers, p Span) (names, lacks []string, _ error)
	// MayHave reports, without a request, whether a target of a namespace or a trusted one has a metric. If namespace is
	// empty, any target counts.
	MayHave(namespace, metric string) bool
}

// Evaluated is the [Store] of an evaluator that has scraped series. The contexts of its methods need a deadline.
type Evaluated struct{ Evaluator *promql.Evaluator }

// Range implements [Store].
func (e Evaluated) Range(ctx context.Context, text string, p Span, parts int) (engine.Matrix, []string, error) {
	step := time.Duration(p.seconds()/int64(parts)) * time.Second
	end := time.Unix(p.To, 0)
	result, err := e.Evaluator.Range(ctx, text, end.Add(-time.Duration(parts-1)*step), end, step, optionsOf(ctx))
	if err != nil {
		return nil, nil, err
	}
	matrix, _ := result.Value.(engine.Matrix)
	lacks, _ := promql.Texts(result.Warnings, "")
	return matrix, lacks, nil
}

// Metrics implements [Store].
func (e Evaluated) Metrics(ctx context.Context, ms model.Matchers, p Span) (names, lacks []string, _ error) {
	err := e.Evaluator.Do(ctx, optionsOf(ctx), func(ctx context.Context, s *promql.Session) error {
		found, warnings, err := s.LabelValues(ctx, model.NameLabel, []promselector.Selector{{Matchers: ms}}, promql.Period{Start: 1000 * p.From, End: 1000 * p.To})
		names = found
		lacks, _ = promql.Texts(warnings, "")
		return err
	})
	return names, lacks, err
}

// MayHave implements [Store].
func (e Evaluated) MayHave(namespace, metric string) bool {
	return e.Evaluator.Scraped().Has(namespace, metric)
}

func optionsOf(ctx context.Context) promql.Options {
	deadline, _ := ctx.Deadline()
	return promql.Options{Timeout: max(time.Until(deadline), time.Millisecond), MinShare: promql.AnyShare, NoMachines: true}
}
