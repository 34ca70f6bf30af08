package trends

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

const (
	// loopPause is the longest time between two restarts of a crash loop, in seconds: a run of 10 minutes, and a backoff of 5.
	loopPause = 900
	// firstPointDelay is the time in which a new pod has its first point, in seconds. A rate needs two samples.
	firstPointDelay = 2 * growth.Step
)

// Onset returns when a crash loop, a full volume or throttling began, in Unix seconds and up to one step late. It returns 0
// unless the last day shows the start and all time since. created is the creation of the problem's pod, or 0 for a volume.
func (s *Source) Onset(ctx context.Context, p *problems.Problem, created int64, timeout time.Duration) (int64, error) {
	r := s.newReader(time.Now(), timeout)
	var points []growth.Point
	for _, only := range r.points(ctx, onsetQuery(p), time.Unix(created, 0)) {
		points = unbrokenUntil(only, r.at.Truncate(step).Unix())
	}
	covered, err := r.finish()
	if err != nil || len(points) == 0 {
		return 0, err
	}
	fromCreation := points[0].Time-created <= firstPointDelay
	if p.Type != problems.CrashLoop {
		return conditionStart(points, fromCreation), nil
	}
	start := loopStart(points, fromCreation)
	// The restarts of an unwatched period appear at its end.
	hidesRestarts := func(a coverage.Absence) bool { return a.To > start-loopPause && a.To-a.From > growth.Step }
	if slices.ContainsFunc(covered.Unwatched, hidesRestarts) {
		return 0, nil
	}
	return start, nil
}

// onsetQuery returns a query for one series. For a crash loop, it counts the restarts. Otherwise, it is positive while
// the problem exists, and else 0.
func onsetQuery(p *problems.Problem) string {
	of := model.Matchers{model.Equal(model.NamespaceLabel, p.Namespace)}
	if p.Type == problems.VolumeFull {
		of = of.With(model.Equal(claimLabel, p.Name), model.Equal(model.NodeLabel, p.Node))
		isFull := func(available, capacity string) string {
			return fmt.Sprintf("(1 - min(%s) / max(%s) >= bool %g)", of.Selector(available), of.Selector(capacity), problems.Full)
		}
		return fmt.Sprintf("%s > 0 or %s", isFull(claims.freeInodes, claims.inodes), isFull(claims.available, claims.capacity))
	}
	of = of.With(model.Equal(model.PodLabel, p.Name), model.Equal(model.ContainerLabel, p.Container))
	if p.Type == problems.CrashLoop {
		return fmt.Sprintf("max(%s or %s)", of.Selector("kube_pod_container_status_restarts_total"), of.Selector("kube_pod_init_container_status_restarts_total"))
	}
	of = of.With(model.Equal(model.NodeLabel, p.Node))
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
