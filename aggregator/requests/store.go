package requests

import (
	"context"
	"time"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	promselector "github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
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
	// Silent returns the matching targets that are down at some time, and those that have not been scraped for a while.
	Silent(ctx context.Context, ms model.Matchers, at int64) (down, unscraped []coverage.Target, _ error)
	// JobsWith returns, without a request, the jobs that have served a metric in the last day, by namespace.
	JobsWith(metric string) map[string][]string
	// HasServed reports, without a request, whether a target's job has served a matching metric in that workload.
	HasServed(t coverage.Target, name *labels.Matcher) bool
}

// minUnscraped is how long a target must have been overdue to count as silent, in seconds. An agent restarts sooner.
const minUnscraped = 45

// Evaluated is the [Store] of an evaluator that has scraped series. The contexts of its methods need a deadline.
type Evaluated struct {
	Evaluator *promql.Evaluator
	Jobs      routing.Jobs
}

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

// Silent implements [Store].
func (e Evaluated) Silent(ctx context.Context, ms model.Matchers, at int64) (down, unscraped []coverage.Target, _ error) {
	text := aggregation("group", targetLabels(), ms.Selector(targets.Up)+" == 0")
	result, err := e.Evaluator.Instant(ctx, text, time.Unix(at, 0), optionsOf(ctx))
	if err != nil {
		return nil, nil, err
	}
	vector, _ := result.Value.(engine.Vector)
	for _, sample := range vector {
		down = append(down, targetOf(sample.Metric))
	}
	for _, a := range result.Coverage.Uncollected {
		if t := a.Target; t.Pod != "" && !t.Hidden && a.From <= at-minUnscraped {
			unscraped = append(unscraped, coverage.Target{Namespace: t.Namespace, Job: t.Job, Pod: t.Pod, Instance: t.Instance})
		}
	}
	return down, unscraped, nil
}

// JobsWith implements [Store].
func (e Evaluated) JobsWith(metric string) map[string][]string {
	return e.Evaluator.Scraped().JobsWith(metric)
}

// HasServed implements [Store].
func (e Evaluated) HasServed(t coverage.Target, name *labels.Matcher) bool {
	return e.Jobs.IsKnown(t.Namespace, t.Job, t.Pod) && e.Jobs.MayServe(t.Namespace, t.Job, t.Pod, model.Matchers{name})
}

// targetLabels returns the labels that [targetOf] reads.
func targetLabels() []string {
	return []string{model.NamespaceLabel, targets.JobLabel, model.PodLabel, prommodel.InstanceLabel}
}

func targetOf(up labels.Labels) coverage.Target {
	return coverage.Target{
		Namespace: up.Get(model.NamespaceLabel), Job: up.Get(targets.JobLabel), Pod: up.Get(model.PodLabel), Instance: up.Get(prommodel.InstanceLabel),
	}
}

func optionsOf(ctx context.Context) promql.Options {
	deadline, _ := ctx.Deadline()
	return promql.Options{Timeout: max(time.Until(deadline), time.Millisecond), MinShare: promql.AnyShare, NoMachines: true}
}
