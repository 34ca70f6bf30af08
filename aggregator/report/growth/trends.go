// Package growth reports how full volumes are, which volumes and containers grow steadily, and when a problem began.
// It reads them with PromQL, so its values are those of the built-in alerts.
package growth

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

// step is the interval between the points from which growth is computed.
const step = growth.Step * time.Second

// An Evaluator runs PromQL. [promql.Evaluator] implements it.
type Evaluator interface {
	Instant(ctx context.Context, text string, t time.Time, opts promql.Options) (*promql.Result, error)
	Range(ctx context.Context, text string, start, end time.Time, step time.Duration, opts promql.Options) (*promql.Result, error)
}

// A Source implements [apiv1.Trends]. It is safe for concurrent use.
type Source struct {
	// Policy decides whether a request is refused. Evaluator must apply the same policy.
	Policy    query.Policy
	Evaluator Evaluator
	// Logs must apply it too.
	Logs Logs
	// Search may be nil.
	Search *LeakSearch
}

// A reader runs the queries of one request. After the first error, it returns no series.
type reader struct {
	evaluator    Evaluator
	at, deadline time.Time
	covered      coverage.Union
	err          error
}

func (s *Source) newReader(at time.Time, timeout time.Duration) *reader {
	return &reader{evaluator: s.Evaluator, at: at, deadline: time.Now().Add(timeout)}
}

func (r *reader) options() promql.Options {
	return promql.Options{Timeout: max(time.Until(r.deadline), time.Millisecond), MinShare: promql.AnyShare, NoMachines: true}
}

// accept records the outcome of a query, and reports whether it has a result.
func (r *reader) accept(result *promql.Result, err error) bool {
	if err != nil {
		r.err = err
		return false
	}
	r.covered.Add(&result.Coverage)
	return true
}

// values returns the result of an instant query, by labels.
func (r *reader) values(ctx context.Context, text string) map[labels.Labels]float64 {
	if r.err != nil {
		return nil
	}
	result, err := r.evaluator.Instant(ctx, text, r.at, r.options())
	if !r.accept(result, err) {
		return nil
	}
	return valuesOf(result)
}

func valuesOf(result *promql.Result) map[labels.Labels]float64 {
	vector, _ := result.Value.(prom.Vector)
	all := make(map[labels.Labels]float64, len(vector))
	for _, sample := range vector {
		all[sample.Metric] = sample.F
	}
	return all
}

// points returns the result of a range query that begins no earlier than a time, by labels.
func (r *reader) points(ctx context.Context, text string, from time.Time) map[labels.Labels][]growth.Point {
	end := r.at.Truncate(step)
	start := end.Add(-min(end.Sub(from).Truncate(step), growth.History*time.Second))
	if r.err != nil || !start.Before(end) {
		return nil
	}
	result, err := r.evaluator.Range(ctx, text, start, end, step, r.options())
	if !r.accept(result, err) {
		return nil
	}
	matrix, _ := result.Value.(prom.Matrix)
	all := make(map[labels.Labels][]growth.Point, len(matrix))
	for _, series := range matrix {
		for _, p := range series.Floats {
			all[series.Metric] = append(all[series.Metric], growth.Point{Time: p.T / 1000, Value: p.F})
		}
	}
	return all
}

// finish returns the coverage of all queries, and their first error.
func (r *reader) finish() (coverage.Coverage, error) {
	if _, shown := errors.AsType[*query.Error](r.err); r.err != nil && !shown {
		return coverage.Coverage{}, query.Errorf(query.Unavailable, "%v", r.err)
	}
	c := r.covered.Coverage()
	c.Asked = c.Answered
	for _, m := range c.Missing {
		if m.Outcome != coverage.Dead && m.Outcome != coverage.NotInRoster {
			c.Asked++
		}
	}
	return c, r.err
}

// ofPods returns the matchers for some pods. They also match a pod's name in the namespace of another.
func ofPods(pods []workload.PodName) model.Matchers {
	var namespaces, names []string
	for _, pod := range pods {
		namespaces = append(namespaces, pod.Namespace)
		names = append(names, pod.Name)
	}
	return model.Matchers{model.AnyOf(model.NamespaceLabel, namespaces...), model.AnyOf(model.PodLabel, names...)}
}

// overStep returns the range selector of a metric for one step.
func overStep(ms model.Matchers, metric string) string {
	return fmt.Sprintf("%s[%ds]", ms.Selector(metric), growth.Step)
}

func podOf(l labels.Labels) workload.PodName {
	return workload.PodName{Namespace: l.Get(model.NamespaceLabel), Name: l.Get(model.PodLabel)}
}
