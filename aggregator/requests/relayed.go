package requests

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// An OpenTelemetry Collector gives each series the job of the application that sent it. The attributes of that sender are in
// infoMetric, and with resource_to_telemetry_conversion also in the series.
const (
	infoMetric           = "target_info"
	senderNamespaceLabel = "k8s_namespace_name"
	senderPodLabel       = "k8s_pod_name"
	exportedJobLabel     = exportedPrefix + targets.JobLabel
)

// withoutRelayed returns the matchers that omit the series which the scraped pods have received from others.
func (s scrapes) withoutRelayed() model.Matchers {
	ms := model.Matchers{model.Equal(exportedJobLabel, "")}
	if len(s.jobs) > 0 { // With honorLabels, the sender's job replaces the target's.
		ms = ms.With(model.AnyOf(targets.JobLabel, s.jobs...))
	}
	return ms
}

// pushedPartitions is like [partitions] for series that change only with a push, which SDKs send once a minute by default. Between two
// pushes, a counter looks idle, so the samples of each window must span a minute. The intervals of scrapes are up to 30 and 90 s.
var pushedPartitions = []partition{{285, 3}, {380, 2}}

// isPushed reports whether the feed's series have passed through a collector.
func (f feed) isPushed() bool {
	isScraped := f.isOfPods() && len(f.scrapes.jobs) > 0
	return f.mayBeRelayed && !isScraped
}

// partitions returns the partitions in which the feed's failures are judged.
func (f feed) partitions() []partition {
	if f.isPushed() {
		return pushedPartitions
	}
	return partitions
}

// relayedFeeds returns the feeds in which collectors report on some workloads of a namespace. only is as in [reader.readFeed].
func (r *reader) relayedFeeds(ctx context.Context, only *apiv1.Workload, all []*apiv1.Workload, p Span) (feeds []feed) {
	namespace := all[0].Namespace
	relayed := slices.DeleteFunc(slices.Clone(conventions), func(c convention) bool {
		return !c.mayBeRelayed || !r.mayReport(namespace, c.requests())
	})
	if len(relayed) == 0 {
		return nil
	}
	jobs := r.senderJobs(ctx, only, all, p)
	for _, c := range relayed {
		scope := model.Matchers{model.AnyOf(model.NamespaceLabel, r.reporters(namespace, c.requests())...)}
		feeds = append(feeds, feed{convention: c, namespace: namespace, scope: scope.With(model.Equal(senderNamespaceLabel, namespace)), ownerLabel: senderPodLabel})
		for _, from := range slices.SortedFunc(maps.Keys(jobs), jobSource.compare) {
			f := feed{convention: c, namespace: namespace, scope: from.matchers(), ownerLabel: from.label, patterns: jobs[from]}
			f.anyOwner = strings.Join(slices.Sorted(maps.Values(f.patterns)), "|")
			feeds = append(feeds, f)
		}
	}
	return feeds
}

// senderJob returns the label that has the job of a series' sender.
func senderJob(series labels.Labels) labels.Label {
	if job := series.Get(exportedJobLabel); job != "" {
		return labels.Label{Name: exportedJobLabel, Value: job}
	}
	return labels.Label{Name: targets.JobLabel, Value: series.Get(targets.JobLabel)}
}

// A jobSource is a namespace whose series have the jobs of senders in a label. Its [infoMetric] applies only to its own series,
// because a tenant could otherwise claim any job of a trusted collector.
type jobSource struct{ namespace, label string }

func (s jobSource) compare(other jobSource) int {
	return cmp.Or(cmp.Compare(s.namespace, other.namespace), cmp.Compare(s.label, other.label))
}

// matchers selects the series whose sender only that label shows.
func (s jobSource) matchers() model.Matchers {
	ms := model.Matchers{model.Equal(model.NamespaceLabel, s.namespace), model.Equal(senderPodLabel, "")}
	if s.label != exportedJobLabel {
		ms = ms.With(model.Equal(exportedJobLabel, ""))
	}
	return ms
}

// A sentJob is the job of some senders.
type sentJob struct {
	jobSource
	name string
}

// senderJobs returns patterns for the jobs whose senders are all pods of one workload.
func (r *reader) senderJobs(ctx context.Context, only *apiv1.Workload, all []*apiv1.Workload, p Span) map[jobSource]map[state.Owner]string {
	namespace := all[0].Namespace
	if !r.mayReport(namespace, infoMetric) {
		return nil
	}
	senders, isForeign := r.sendersIn(ctx, namespace, p)
	found := map[jobSource]map[state.Owner]string{}
	for _, w := range all {
		isOwn := model.Matching(senderPodLabel, podPattern(w)).Matches
		isOther := func(pod string) bool { return !isOwn(pod) }
		patterns := map[jobSource][]string{}
		for job, pods := range senders {
			switch {
			case !slices.ContainsFunc(pods, isOwn):
			case !isForeign[job] && !slices.ContainsFunc(pods, isOther):
				patterns[job.jobSource] = append(patterns[job.jobSource], regexp.QuoteMeta(job.name))
			case only != nil:
				r.hasSharedJob = true
			}
		}
		for from, jobs := range patterns {
			if found[from] == nil {
				found[from] = map[state.Owner]string{}
			}
			slices.Sort(jobs)
			found[from][ownerOf(w)] = strings.Join(jobs, "|")
		}
	}
	return found
}

// sendersIn returns the pods of a namespace that have sent each job to a collector, and the jobs that also have other senders.
func (r *reader) sendersIn(ctx context.Context, namespace string, p Span) (pods map[sentJob][]string, isForeign map[sentJob]bool) {
	reporters := model.Matchers{model.AnyOf(model.NamespaceLabel, r.reporters(namespace, infoMetric)...)}
	inNamespace := model.Equal(senderNamespaceLabel, namespace)
	by := []string{model.NamespaceLabel, targets.JobLabel, exportedJobLabel}
	own := aggregation("group", append(by, senderPodLabel), over("present_over_time", reporters.With(inNamespace, model.Present(senderPodLabel)), infoMetric, p.seconds()))
	foreign := aggregation("group", by, over("present_over_time", reporters.With(model.Not(inNamespace)), infoMetric, p.seconds()))
	pods = map[sentJob][]string{}
	isForeign = map[sentJob]bool{}
	r.withoutLacks(func() {
		for _, series := range r.queryReported(ctx, own+" or "+foreign, p, 1) {
			l := senderJob(series.Metric)
			job := sentJob{jobSource{series.Metric.Get(model.NamespaceLabel), l.Name}, l.Value}
			if pod := series.Metric.Get(senderPodLabel); pod != "" {
				pods[job] = append(pods[job], pod)
			} else {
				isForeign[job] = true
			}
		}
	})
	return pods, isForeign
}
