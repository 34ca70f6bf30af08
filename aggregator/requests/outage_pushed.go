package requests

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// pushReach is how long a running pod counts as a sender after its last push, in seconds. Unlike [outageReach], it needs
// the samples of all senders, even if none is silent. The longer reach therefore applies only to hold a failure.
const pushReach = 3600

// pushers are the sorted running pods that have pushed metrics of requests to a collector. A pod has no series up of its
// own, so only the end of its series shows an outage.
type pushers struct{ current, silent []string }

// pushersAt returns the pushers at the end of a span. If w is nil, it covers the namespace.
func (r *reader) pushersAt(ctx context.Context, namespace string, w *apiv1.Workload, p Span) pushers {
	scope := func(metric string) model.Matchers {
		ms := model.Matchers{model.AnyOf(model.NamespaceLabel, r.reporters(namespace, metric)...), model.Equal(senderNamespaceLabel, namespace)}
		if w != nil {
			ms = ms.With(model.Matching(senderPodLabel, podPattern(w)))
		}
		return ms
	}
	byPod := func(text string) string { return aggregation("group", []string{senderPodLabel}, text) }
	reach := int64(pushReach)
	if r.holdsFailure {
		reach = outageReach
	}
	var earlier, present []string
	for _, c := range conventions {
		if metric := c.requests(); c.mayBeRelayed && r.mayReport(namespace, metric) {
			earlier = append(earlier, byPod(over("present_over_time", scope(metric), metric, reach)))
			present = append(present, byPod(scope(metric).Selector(metric)))
		}
	}
	all := r.runningSenders(ctx, namespace, earlier, p)
	if len(all) == 0 {
		return pushers{}
	}
	// A process that has restarted pushes its resource before its first request.
	present = append(present, byPod(scope(infoMetric).Selector(infoMetric)))
	current := r.runningSenders(ctx, namespace, present, p)
	var found pushers
	for _, pod := range all {
		if _, isCurrent := slices.BinarySearch(current, pod); isCurrent {
			found.current = append(found.current, pod)
		} else {
			found.silent = append(found.silent, pod)
		}
	}
	return found
}

// runningSenders returns the sorted running pods in the results of any of some expressions.
func (r *reader) runningSenders(ctx context.Context, namespace string, expressions []string, p Span) (pods []string) {
	if len(expressions) == 0 {
		return nil
	}
	r.withoutLacks(func() {
		for _, series := range r.queryReported(ctx, strings.Join(expressions, " or "), p, 1) {
			if pod := series.Metric.Get(senderPodLabel); r.Objects.IsActive(namespace, pod) {
				pods = append(pods, pod)
			}
		}
	})
	slices.Sort(pods)
	return pods
}

// silentPushers judges the pushers of one workload. It returns at most one source.
func (r *reader) silentPushers(w *apiv1.Workload, all pushers) []silentSource {
	if len(all.silent) == 0 {
		return nil
	}
	isOwn := model.Matching(senderPodLabel, podPattern(w)).Matches
	silent := slices.DeleteFunc(slices.Clone(all.silent), func(pod string) bool { return !isOwn(pod) })
	if len(silent) == 0 {
		return nil
	}
	return []silentSource{{
		why:      fmt.Sprintf("the pod %s has stopped pushing its metrics, or its collector is down", silent[0]),
		isTotal:  !slices.ContainsFunc(all.current, isOwn),
		hasLoad:  slices.ContainsFunc(silent, func(pod string) bool { return r.Objects.IsReady(w.Namespace, pod) }),
		supplies: feed.isPushed,
	}}
}
