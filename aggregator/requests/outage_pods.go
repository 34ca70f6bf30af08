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
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// targetStates has the state of each silent target.
type targetStates map[coverage.Target]string

// silentTargets returns the matching targets that are down or not scraped at the end of a span. It omits the pods that are
// ending, because their servers stop before their targets are removed.
func (r *reader) silentTargets(ctx context.Context, ms model.Matchers, p Span) targetStates {
	if r.err != nil {
		return nil
	}
	down, unscraped, err := r.Store.Silent(ctx, ms, p.To)
	r.err = err
	found := targetStates{}
	for _, t := range unscraped {
		found[t] = notScraped
	}
	for _, t := range down {
		found[t] = isDown
	}
	maps.DeleteFunc(found, func(t coverage.Target, _ string) bool { return !r.Objects.IsActive(t.Namespace, t.Pod) })
	return found
}

// workingTargets returns the other matching targets. The last scrape of a silent target may have succeeded.
func (r *reader) workingTargets(ctx context.Context, ms model.Matchers, p Span, silent targetStates) (all []coverage.Target) {
	r.withoutLacks(func() {
		for _, series := range r.query(ctx, aggregation("group", targetLabels(), ms.Selector(targets.Up)+" > 0"), p, 1) {
			t := targetOf(series.Metric)
			if silent[t] == "" && r.Objects.IsActive(t.Namespace, t.Pod) {
				all = append(all, t)
			}
		}
	})
	return all
}

// A scrapedPort identifies the targets that are the same in all pods of a workload.
type scrapedPort struct {
	job string
	// port has its colon, or is empty.
	port string
}

// byPort groups targets by their ports, and sorts them by pod.
func byPort(all []coverage.Target) map[scrapedPort][]coverage.Target {
	slices.SortFunc(all, func(a, b coverage.Target) int { return cmp.Compare(a.Pod, b.Pod) })
	groups := map[scrapedPort][]coverage.Target{}
	for _, t := range all {
		at := scrapedPort{job: t.Job}
		if i := strings.LastIndexByte(t.Instance, ':'); i >= 0 {
			at.port = t.Instance[i:]
		}
		groups[at] = append(groups[at], t)
	}
	return groups
}

// silentPorts returns the silent targets of a workload's pods, or of all that the request reads if w is nil.
func (r *reader) silentPorts(ctx context.Context, namespace string, w *apiv1.Workload, p Span) targetStates {
	return r.silentTargets(ctx, r.ownFeed(convention{}, namespace).selector(w, nil), p)
}

// of returns the targets of one workload.
func (all targetStates) of(w *apiv1.Workload) targetStates {
	if len(all) == 0 {
		return nil
	}
	isOwn := model.Matching(model.PodLabel, podPattern(w)).Matches
	own := maps.Clone(all)
	maps.DeleteFunc(own, func(t coverage.Target, _ string) bool { return !isOwn(t.Pod) })
	return own
}

// silentPods judges the silent targets of a workload. It returns at most one source. A pod that is starting has served no metric yet.
func (r *reader) silentPods(ctx context.Context, w *apiv1.Workload, silent targetStates, p Span) []silentSource {
	earlier := Span{From: p.To - outageReach, To: p.To}
	ports := byPort(slices.Collect(maps.Keys(silent)))
	byName := func(a, b scrapedPort) int { return cmp.Or(cmp.Compare(a.job, b.job), cmp.Compare(a.port, b.port)) }
	for _, at := range slices.SortedFunc(maps.Keys(ports), byName) {
		all := ports[at]
		first := all[0]
		// The history of a target that is not scraped may be missing too.
		isOfKnownJob := silent[first] == notScraped && r.Store.HasServed(first, requestMetrics())
		if !isOfKnownJob && !r.haveServed(ctx, at, all, earlier) {
			continue
		}
		source := silentSource{isTotal: true, hasLoad: slices.ContainsFunc(all, r.isReady), supplies: feed.isOfPods}
		source.why = fmt.Sprintf("the target of the job %s in the pod %s %s", at.job, first.Pod, silent[first])
		if len(all) > 1 {
			source.why += fmt.Sprintf(", like %d more", len(all)-1)
		}
		for other, working := range byPort(r.workingTargets(ctx, podsOf(w), p, silent)) {
			source.isTotal = source.isTotal && !r.haveServed(ctx, other, working, p)
		}
		return []silentSource{source}
	}
	return nil
}

func (r *reader) isReady(t coverage.Target) bool { return r.Objects.IsReady(t.Namespace, t.Pod) }

// haveServed reports whether any of some targets in one namespace has had a metric of requests in a span. It reads no samples.
func (r *reader) haveServed(ctx context.Context, at scrapedPort, all []coverage.Target, p Span) bool {
	if r.err != nil {
		return false
	}
	var pods []string
	for _, t := range all {
		pods = append(pods, t.Pod)
	}
	names, _, err := r.Store.Metrics(ctx, model.Matchers{
		requestMetrics(), model.Equal(model.NamespaceLabel, all[0].Namespace), model.AnyOf(model.PodLabel, pods...),
		model.Equal(targets.JobLabel, at.job), model.Matching(prommodel.InstanceLabel, ".*"+literal(at.port)),
	}, p)
	r.err = err
	return slices.ContainsFunc(conventionsOf(names), func(c convention) bool { return !c.isOutbound })
}
