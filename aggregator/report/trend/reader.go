// Package trend reads current values, and the points of the last day, with PromQL. The values are therefore the same as in
// the built-in alerts. The packages growth, volume and problem/onset share it.
package trend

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

// Step is the interval between the points from which growth is computed.
const Step = growth.Step * time.Second

// An Evaluator runs PromQL. [promql.Evaluator] implements it.
type Evaluator interface {
	Instant(ctx context.Context, text string, t time.Time, opts promql.Options) (*promql.Result, error)
	Range(ctx context.Context, text string, start, end time.Time, step time.Duration, opts promql.Options) (*promql.Result, error)
}

// A Reader runs the queries of one request. After the first error, it returns no series.
type Reader struct {
	// At is the time of the values, and Deadline the time at which all queries fail.
	At, Deadline time.Time

	evaluator Evaluator
	covered   coverage.Union
	err       error
}

// NewReader returns a Reader whose queries end at a time, and share a timeout.
func NewReader(evaluator Evaluator, at time.Time, timeout time.Duration) *Reader {
	return &Reader{evaluator: evaluator, At: at, Deadline: time.Now().Add(timeout)}
}

func (r *Reader) options() promql.Options {
	return promql.Options{Timeout: max(time.Until(r.Deadline), time.Millisecond), MinShare: promql.AnyShare, NoMachines: true}
}

// accept records the outcome of a query, and reports whether it has a result.
func (r *Reader) accept(result *promql.Result, err error) bool {
	if err != nil {
		r.err = err
		return false
	}
	r.covered.Add(&result.Coverage)
	return true
}

// Values returns the result of an instant query, by labels.
func (r *Reader) Values(ctx context.Context, text string) map[labels.Labels]float64 {
	if r.err != nil {
		return nil
	}
	result, err := r.evaluator.Instant(ctx, text, r.At, r.options())
	if !r.accept(result, err) {
		return nil
	}
	vector, _ := result.Value.(prom.Vector)
	all := make(map[labels.Labels]float64, len(vector))
	for _, sample := range vector {
		all[sample.Metric] = sample.F
	}
	return all
}

// Points returns the result of a range query that begins no earlier than a time, by labels.
func (r *Reader) Points(ctx context.Context, text string, from time.Time) map[labels.Labels][]growth.Point {
	end := r.At.Truncate(Step)
	start := end.Add(-min(end.Sub(from).Truncate(Step), growth.History*time.Second))
	if r.err != nil || !start.Before(end) {
		return nil
	}
	result, err := r.evaluator.Range(ctx, text, start, end, Step, r.options())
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

// Finish returns the coverage of all queries, and their first error.
func (r *Reader) Finish() (coverage.Coverage, error) {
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

// OfPods returns the matchers for some pods. They also match a pod's name in the namespace of another.
func OfPods(pods []workload.PodName) model.Matchers {
	var namespaces, names []string
	for _, pod := range pods {
		namespaces = append(namespaces, pod.Namespace)
		names = append(names, pod.Name)
	}
	return model.Matchers{model.AnyOf(model.NamespaceLabel, namespaces...), model.AnyOf(model.PodLabel, names...)}
}

// OverStep returns the range selector of a metric for one step.
func OverStep(ms model.Matchers, metric string) string {
	return fmt.Sprintf("%s[%ds]", ms.Selector(metric), growth.Step)
}

// PodOf returns the pod that a series describes.
func PodOf(l labels.Labels) workload.PodName {
	return workload.PodName{Namespace: l.Get(model.NamespaceLabel), Name: l.Get(model.PodLabel)}
}
