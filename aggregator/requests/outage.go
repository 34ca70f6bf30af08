package requests

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// outageReach is how long ago a target that is down may have served its last metric of requests, in seconds. It is the default retention.
const outageReach = 24 * 3600

// An outage describes the targets of a workload that have served metrics of requests and are down, or its pods whose pushes no
// longer arrive. It is zero if there are none.
type outage struct {
	// clause names the targets.
	clause string
	// isTotal is set if no other source counts the workload's requests.
	isTotal bool
}

// A scrapedPort identifies the targets that are the same in all pods of a workload.
type scrapedPort struct {
	job string
	// port has its colon, or is empty.
	port string
}

// podsByPort lists the pods that have each target.
type podsByPort map[scrapedPort][]string

// detectCurrent is like detect for a span whose figures stand for its end. It omits the readings of pods whose targets are all
// down then, because the requests before the outage would pass for a lower rate.
func (r *reader) detectCurrent(ctx context.Context, all []*apiv1.Workload, p Span) (map[*apiv1.Workload][]reading, map[*apiv1.Workload]outage) {
	readings := r.detect(ctx, all, p)
	outages := map[*apiv1.Workload]outage{}
	var only *apiv1.Workload
	if len(all) == 1 {
		only = all[0]
	}
	down := r.targetsAt(ctx, all[0].Namespace, only, p, false)
	senders := r.pushersAt(ctx, all[0].Namespace, only, p)
	for _, w := range all {
		found := r.outageOf(ctx, w, down.of(w), p)
		isAffected := feed.isOfPods
		if found.clause == "" {
			found = senders.outageOf(w)
			isAffected = feed.isPushed
		}
		if found.isTotal {
			readings[w] = slices.DeleteFunc(readings[w], func(one reading) bool { return isAffected(one.feed) })
			if len(readings[w]) > 0 { // Another source still counts the requests.
				continue
			}
			delete(readings, w)
		}
		if found.clause != "" {
			outages[w] = found
		}
	}
	return readings, outages
}

// targetsAt returns the targets that are up, or down, at the end of a span. It covers the namespace if w is nil. It omits the
// pods that are ending, because their servers stop before their targets are removed.
func (r *reader) targetsAt(ctx context.Context, namespace string, w *apiv1.Workload, p Span, isUp bool) podsByPort {
	filter := " == 0"
	if isUp {
		filter = " > 0"
	}
	selector := ownFeed(convention{}, namespace).selector(w, nil).Selector(targets.Up)
	text := aggregation("group", []string{model.PodLabel, targets.JobLabel, prommodel.InstanceLabel}, selector+filter)
	found := podsByPort{}
	r.withoutLacks(func() {
		for _, series := range r.query(ctx, text, p, 1) {
			pod := series.Metric.Get(model.PodLabel)
			if !r.Objects.IsActive(namespace, pod) {
				continue
			}
			at := scrapedPort{job: series.Metric.Get(targets.JobLabel)}
			instance := series.Metric.Get(prommodel.InstanceLabel)
			if i := strings.LastIndexByte(instance, ':'); i >= 0 {
				at.port = instance[i:]
			}
			found[at] = append(found[at], pod)
		}
	})
	return found
}

// of returns the targets of one workload, with sorted pods.
func (all podsByPort) of(w *apiv1.Workload) podsByPort {
	isOwn := model.Matching(model.PodLabel, podPattern(w)).Matches
	own := podsByPort{}
	for at, pods := range all {
		for _, pod := range slices.Sorted(slices.Values(pods)) {
			if isOwn(pod) {
				own[at] = append(own[at], pod)
			}
		}
	}
	return own
}

// outageOf judges the targets of a workload that are down. A pod that is starting has served no metric yet.
func (r *reader) outageOf(ctx context.Context, w *apiv1.Workload, down podsByPort, p Span) outage {
	earlier := Span{From: p.To - outageReach, To: p.To}
	byName := func(a, b scrapedPort) int { return cmp.Or(cmp.Compare(a.job, b.job), cmp.Compare(a.port, b.port)) }
	for _, at := range slices.SortedFunc(maps.Keys(down), byName) {
		pods := down[at]
		if !r.haveServed(ctx, w.Namespace, at, pods, earlier) {
			continue
		}
		target := fmt.Sprintf("the target of the job %s in the pod %s is down", at.job, pods[0])
		if len(pods) > 1 {
			target = fmt.Sprintf("the targets of the job %s in %d pods are down, such as %s", at.job, len(pods), pods[0])
		}
		for other, running := range r.targetsAt(ctx, w.Namespace, w, p, true) {
			if r.haveServed(ctx, w.Namespace, other, running, p) {
				return outage{clause: fmt.Sprintf("the requests of %s/%s are counted only in part, because %s", w.Namespace, w.Name, target)}
			}
		}
		return outage{clause: fmt.Sprintf("the requests of %s/%s are unknown, because %s", w.Namespace, w.Name, target), isTotal: true}
	}
	return outage{}
}

// haveServed reports whether the target of any of some pods has had a metric of requests in a span. It reads no samples.
func (r *reader) haveServed(ctx context.Context, namespace string, at scrapedPort, pods []string, p Span) bool {
	if r.err != nil {
		return false
	}
	names, _, err := r.Store.Metrics(ctx, model.Matchers{
		requestMetrics(), model.Equal(model.NamespaceLabel, namespace), model.AnyOf(model.PodLabel, pods...),
		model.Equal(targets.JobLabel, at.job), model.Matching(prommodel.InstanceLabel, ".*"+literal(at.port)),
	}, p)
	r.err = err
	return slices.ContainsFunc(conventionsOf(names), func(c convention) bool { return !c.isOutbound })
}
