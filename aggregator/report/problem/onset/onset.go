// Package onset finds in the history when a crash loop, a full volume or throttling began. That is the field since of
// these problems.
package onset

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/report/trend"
	"github.com/rollcall-metrics/rollcall/aggregator/report/volume"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Logs queries the change logs. *fleet.Scoped implements it.
type Logs interface {
	States(ctx context.Context, q states.Query, timeout time.Duration, add func(node string, record []byte) error) (coverage.Coverage, error)
}

const (
	// loopPause is the longest time between two restarts of a crash loop, in seconds: a run of 10 minutes, and a backoff of 5.
	loopPause = 900
	// firstPointDelay is the time in which a new pod has its first point, in seconds. A rate needs two samples.
	firstPointDelay = 2 * growth.Step
)

// A Source finds the starts of problems. It is safe for concurrent use.
type Source struct {
	// Policy decides whether a request is refused. Evaluator and Logs must apply the same policy.
	Policy    query.Policy
	Evaluator trend.Evaluator
	Logs      Logs
}

// Onset returns when a crash loop, a full volume or throttling began, in Unix seconds and up to one step late. It returns 0
// unless the last day shows the start and all time since. created is the creation of the problem's pod, or 0 for a volume.
func (s *Source) Onset(ctx context.Context, p *problems.Problem, created int64, timeout time.Duration) (int64, error) {
	// The caller has seen the problem. With its own rights, the query could not be limited to the problem's node.
	ctx, err := s.withinNamespace(ctx, p.Namespace)
	if err != nil {
		return 0, err
	}
	if p.Type == problems.CrashLoop {
		return s.loopOnset(ctx, p, created, timeout)
	}
	r := trend.NewReader(s.Evaluator, time.Now(), timeout)
	var points []growth.Point
	for _, only := range r.Points(ctx, onsetQuery(p), time.Unix(created, 0)) {
		points = unbrokenUntil(only, r.At.Truncate(trend.Step).Unix())
	}
	if _, err := r.Finish(); err != nil || len(points) == 0 {
		return 0, err
	}
	return conditionStart(points, points[0].Time-created <= firstPointDelay), nil
}

// withinNamespace returns [query.Within] if the caller may read the namespace.
func (s *Source) withinNamespace(ctx context.Context, namespace string) (context.Context, error) {
	grant, err := s.Policy.Scope(ctx).Samples(ctx, query.Subject{Pods: true, Namespace: namespace})
	return query.Within(ctx, namespace), cmp.Or(err, grant.Refusal)
}

// loopOnset reads the log of the pod's node. PromQL would query all nodes of the namespace, because the series of
// restarts have no node.
func (s *Source) loopOnset(ctx context.Context, p *problems.Problem, created int64, timeout time.Duration) (int64, error) {
	end := time.Now().Truncate(trend.Step).Unix()
	first := end - min((end-created)/growth.Step*growth.Step, growth.History)
	if first >= end {
		return 0, nil
	}
	filter := state.Filter{
		Period: period.Period{From: first, To: end + 1}, Kinds: []state.Kind{state.KindPod}, Namespace: p.Namespace, Name: p.Name,
		Where: model.Select(model.Equal(model.NodeLabel, p.Node)),
	}
	var log state.Log
	covered, err := s.Logs.States(ctx, states.Query{Filter: filter, Whole: true}, timeout, func(_ string, record []byte) error {
		if err := json.Unmarshal(record, &log); err != nil {
			return fmt.Errorf("decode the log: %w", err)
		}
		return log.Validate()
	})
	if err != nil {
		return 0, err
	}
	points := unbrokenUntil(restartsOf(&log, p.Container, filter.Period), end)
	if len(points) == 0 {
		return 0, nil
	}
	start := loopStart(points, points[0].Time-created <= firstPointDelay)
	// The restarts of an unwatched period appear at its end.
	hidesRestarts := func(a coverage.Absence) bool { return a.To > start-loopPause && a.To-a.From > growth.Step }
	if slices.ContainsFunc(covered.Unwatched, hidesRestarts) {
		return 0, nil
	}
	return start, nil
}

// restartsOf returns the restarts of a container at each step of a period. The log has the pods of one name.
func restartsOf(log *state.Log, container string, p period.Period) (points []growth.Point) {
	i := slices.IndexFunc(log.Histories, func(h state.History) bool { return h.Ended() == 0 })
	if i < 0 {
		return nil
	}
	at := max(p.From, (log.Watched.Bounds().From+growth.Step-1)/growth.Step*growth.Step)
	for during, o := range log.Histories[i].States() {
		status := workload.Status(o.Pod, container)
		for ; at < min(during.To, p.To); at += growth.Step {
			if at >= during.From && status.Name != "" {
				points = append(points, growth.Point{Time: at, Value: float64(status.Restarts)})
			}
		}
	}
	return points
}

// onsetQuery returns a query for one series, which is positive while a volume is full or a container is throttled, and else 0.
func onsetQuery(p *problems.Problem) string {
	if p.Type == problems.VolumeFull {
		return volume.FullQuery(p.Namespace, p.Name, p.Node)
	}
	of := model.Matchers{model.Equal(model.NamespaceLabel, p.Namespace)}
	of = of.With(model.Equal(model.PodLabel, p.Name), model.Equal(model.ContainerLabel, p.Container), model.Equal(model.NodeLabel, p.Node))
	increase := func(metric string) string {
		return fmt.Sprintf("sum(increase(%s[%ds]))", of.Selector(metric), problems.ThrottlingWindow)
	}
	return fmt.Sprintf("%s >= bool clamp_min(%g * %s, %d)", increase("container_cpu_cfs_throttled_periods_total"),
		problems.ThrottledShare, increase("container_cpu_cfs_periods_total"), problems.FewThrottled)
}

// unbrokenUntil returns the last points that lead up to a time without a gap.
func unbrokenUntil(points []growth.Point, end int64) []growth.Point {
	first := len(points)
	for first > 0 && end-points[first-1].Time <= growth.Step {
		first--
		end = points[first].Time
	}
	return points[first:]
}

// conditionStart returns the time from which all points are positive, or 0 if that may have begun before them.
func conditionStart(points []growth.Point, fromCreation bool) (start int64) {
	for _, p := range slices.Backward(points) {
		if p.Value == 0 {
			return start
		}
		start = p.Time
	}
	if !fromCreation {
		return 0
	}
	return start
}

// loopStart returns the time of the first restart of the current loop, or 0 if that may lie before the points.
func loopStart(restarts []growth.Point, fromCreation bool) (start int64) {
	quietUntil := restarts[len(restarts)-1].Time
	for i := len(restarts) - 1; i > 0; i-- {
		before := restarts[i-1]
		if before.Value < restarts[i].Value {
			start = restarts[i].Time
			quietUntil = before.Time
		}
		if before.Value == 0 || quietUntil-before.Time > loopPause {
			return start
		}
	}
	if !fromCreation || restarts[0].Value == 0 {
		return 0
	}
	return restarts[0].Time
}
