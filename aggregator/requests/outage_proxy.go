package requests

import (
	"context"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// returnTime is how long a target takes to have a rate, in seconds.
const returnTime = 180

// proxyTargets has the targets of the jobs that serve one metric of proxies.
type proxyTargets struct {
	silent targetStates
	// established has the working targets that also worked returnTime ago.
	working, established []coverage.Target
	// isSteady is set if none is silent, and each job has an established target.
	isSteady bool
}

// silentProxies returns the proxies that have counted requests of some workloads, and are silent at the end of a span. only is
// as in [reader.readFeed]. The callers' sidecars do not count, because a caller that is down sends no requests.
func (r *reader) silentProxies(ctx context.Context, only *apiv1.Workload, all []*apiv1.Workload, p Span) map[*apiv1.Workload][]silentSource {
	found := map[*apiv1.Workload][]silentSource{}
	byMetric := map[string]proxyTargets{}
	for _, f := range r.callerFeeds(all) {
		if f.isOutbound {
			continue
		}
		proxy, isRead := byMetric[f.requests()]
		if !isRead {
			r.withAllRights(ctx, func(ctx context.Context) { proxy = r.proxyTargetsOf(ctx, f, p) })
			byMetric[f.requests()] = proxy
		}
		if proxy.isSteady {
			continue
		}
		counters := r.countersOf(ctx, f, only, p)
		for _, w := range all {
			if source, isSilent := r.judgeProxy(f, proxy, counters.of(f, w)); isSilent {
				found[w] = append(found[w], source)
			}
		}
	}
	return found
}

// proxyTargetsOf returns the targets that may supply a feed.
func (r *reader) proxyTargetsOf(ctx context.Context, f feed, p Span) (found proxyTargets) {
	byNamespace := r.Store.JobsWith(f.requests())
	namespaces := slices.DeleteFunc(r.reporters(f.namespace, f.requests()), func(namespace string) bool { return len(byNamespace[namespace]) == 0 })
	var jobs []string
	for _, namespace := range namespaces {
		jobs = append(jobs, byNamespace[namespace]...)
	}
	if len(jobs) == 0 {
		return proxyTargets{isSteady: true}
	}
	ms := model.Matchers{model.AnyOf(model.NamespaceLabel, namespaces...), model.AnyOf(targets.JobLabel, jobs...)}
	isOther := func(t coverage.Target) bool { return !r.Store.HasServed(t, model.Equal(model.NameLabel, f.requests())) }
	found.silent = r.silentTargets(ctx, ms, p)
	maps.DeleteFunc(found.silent, func(t coverage.Target, _ string) bool { return isOther(t) })
	found.working = slices.DeleteFunc(r.workingTargets(ctx, ms, p, found.silent), isOther)
	earlier := r.workingTargets(ctx, ms, Span{From: p.From - returnTime, To: p.To - returnTime}, nil)
	found.established = slices.DeleteFunc(slices.Clone(found.working), func(t coverage.Target) bool { return !slices.Contains(earlier, t) })
	// The other ports of a pod that is scraped serve no metrics, as with an annotation that names no port.
	maps.DeleteFunc(found.silent, func(t coverage.Target, state string) bool {
		isOfSamePod := func(other coverage.Target) bool {
			return other.Namespace == t.Namespace && other.Pod == t.Pod && other.Job == t.Job
		}
		return state == isDown && slices.ContainsFunc(found.working, isOfSamePod)
	})
	isUnsettled := func(job string) bool {
		return !slices.ContainsFunc(found.established, func(t coverage.Target) bool { return t.Job == job })
	}
	found.isSteady = len(found.silent) == 0 && !slices.ContainsFunc(jobs, isUnsettled)
	return found
}

// counters has the targets of a proxy that have counted requests, by the name of the backend. They have only a job and a pod,
// because their series may have another namespace.
type counters map[string][]coverage.Target

// countersOf returns the counters of a feed in the last [outageReach], for a workload or for all if w is nil.
func (r *reader) countersOf(ctx context.Context, f feed, w *apiv1.Workload, p Span) counters {
	by := []string{f.ownerLabel, targets.JobLabel, model.PodLabel}
	text := aggregation("group", by, over("present_over_time", f.selector(w, f.endpoints), f.requests(), outageReach))
	found := counters{}
	r.withoutLacks(func() {
		for _, series := range r.queryFeed(ctx, f, text, p, 1) {
			l := series.Metric
			found[l.Get(f.ownerLabel)] = append(found[l.Get(f.ownerLabel)], coverage.Target{Pod: l.Get(model.PodLabel), Job: l.Get(targets.JobLabel)})
		}
	})
	return found
}

// of returns the counters of one workload.
func (all counters) of(f feed, w *apiv1.Workload) (own []coverage.Target) {
	if f.ownerPattern(w) == "" {
		return nil
	}
	isOwn := model.Matching(f.ownerLabel, f.ownerPattern(w)).Matches
	for backend, pods := range all {
		if isOwn(backend) {
			own = append(own, pods...)
		}
	}
	return own
}

// judgeProxy reports whether a proxy is silent for the workload that has some counters. New pods may have replaced those.
func (r *reader) judgeProxy(f feed, proxy proxyTargets, own []coverage.Target) (_ silentSource, isSilent bool) {
	isOfOwnJob := func(t coverage.Target) bool {
		return slices.ContainsFunc(own, func(counter coverage.Target) bool { return counter.Job == t.Job })
	}
	source := silentSource{
		isProxy: true, isTotal: !slices.ContainsFunc(proxy.working, isOfOwnJob),
		supplies: func(other feed) bool { return other.isOfCallers() && other.proxy == f.proxy },
	}
	var states []string
	for t, state := range proxy.silent {
		if isOfOwnJob(t) && (source.isTotal || r.isReady(t)) {
			states = append(states, state)
		}
	}
	switch {
	case len(states) > 0:
		source.why = "a target of " + f.proxy + " " + slices.Min(states)
	case source.isTotal && r.proxyRemains(f, own):
		source.why = f.proxy + " has no target any more"
	case !source.isTotal && !slices.ContainsFunc(proxy.established, isOfOwnJob):
		source.why = "a target of " + f.proxy + " has only just returned"
		source.isTotal = true
		source.mayWork = true
	default:
		return source, false
	}
	source.hasLoad = true
	return source, true
}

// proxyRemains reports whether the workload of any counter still has a pod. Otherwise the proxy was removed.
func (r *reader) proxyRemains(f feed, all []coverage.Target) bool {
	for _, namespace := range r.reporters(f.namespace, f.requests()) {
		if slices.ContainsFunc(all, func(t coverage.Target) bool { return r.Objects.HasReplica(namespace, t.Pod) }) {
			return true
		}
	}
	return false
}

// lacksReporter reports whether a proxy or a collector has had series in the last [outageReach] that no known target serves. A new
// aggregator knows nothing else of a source whose agent is down.
func (r *reader) lacksReporter(ctx context.Context, namespace string, p Span) bool {
	var names, namespaces []string
	for _, c := range conventions {
		if metric := c.requests(); (c.isIngress() || c.mayBeRelayed) && !r.mayReport(namespace, metric) {
			names = append(names, metric)
			namespaces = append(namespaces, r.reporters(namespace, metric)...)
		}
	}
	if len(names) == 0 {
		return false
	}
	ms := model.Matchers{model.AnyOf(model.NameLabel, names...), model.AnyOf(model.NamespaceLabel, namespaces...)}
	found, _, err := r.Store.Metrics(ctx, ms, Span{From: p.To - outageReach, To: p.To})
	return len(found) > 0 || err != nil
}
