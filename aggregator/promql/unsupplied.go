package promql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// The reasons why nothing supplies a metric that Prometheus usually has.
const (
	WhyUnknown        = "Rollcall does not have this metric"
	WhyNoExporter     = WhyUnknown + "; scrape node_exporter for it, in one of alerts.trustedNamespaces"
	whyNoStateMetrics = WhyUnknown + "; scrape a kube-state-metrics that has it in its --metric-allowlist, in one of alerts.trustedNamespaces"
	// WhyUnreportedState applies if a kube-state-metrics is scraped.
	WhyUnreportedState = "kube-state-metrics has not reported it; check its --resources and its allowlists, and whether such an object exists"
	whyNoProbes        = WhyUnknown + ", because it does not read the kubelet's /metrics/probes; use kube_pod_status_ready or the restarts of containers"
)

// WhyUnsupplied returns why a selector of a name that Rollcall lacks can have no series, with the remedy. It returns "" if
// an ordinary target may supply them. isVisible reports whether the reader may know the jobs of a namespace. scraped may be nil.
func WhyUnsupplied(scraped Scraped, ms model.Matchers, isVisible func(namespace string) bool) string {
	name := ms.Required(model.NameLabel)
	if catalog.HasFamily(name) {
		return whyNoMachines(scraped, ms)
	}
	if successor := kubemetrics.SuccessorOf(name); successor != "" {
		return "version 2 of kube-state-metrics has removed it; use " + successor + " with the label resource"
	}
	isScraped := scraped != nil && scraped.Has("", name)
	hasOwnJob := name != "" && !catalog.MayBeScraped(ms)
	if hasOwnJob && isScraped {
		if jobs := visibleJobs(scraped, name, isVisible); len(jobs) > 0 {
			return "no target has this job, but Rollcall scrapes the metric with the job " + obs.Some(jobs, len(jobs)) + "; change the matcher"
		}
	}
	switch {
	case kubemetrics.IsOmitted(name) && hasOwnJob:
		return whyNoStateMetrics + ", and remove the matcher of the job"
	case kubemetrics.IsOmitted(name) && (scraped == nil || !scraped.HasStateMetrics()):
		return whyNoStateMetrics
	case strings.HasPrefix(name, "prober_probe_") && !isScraped:
		return whyNoProbes
	case hasOwnJob && targets.IsReservedPrefix(name):
		return WhyUnknown
	case hasOwnJob:
		return "this job has only the metrics that Rollcall collects itself; select the job of a target that serves this one"
	}
	return ""
}

// whyNoMachines is like [WhyUnsupplied] for one of Rollcall's own metrics, which machines outside the cluster may have too.
func whyNoMachines(scraped Scraped, ms model.Matchers) string {
	name := ms.Required(model.NameLabel)
	job := ms.Required(targets.JobLabel)
	if job == "" || !targets.IsExporterMetric(name) || !catalog.MayBeScraped(ms) {
		return ""
	}
	if scraped != nil && slices.Contains(visibleJobs(scraped, name, func(string) bool { return true }), job) {
		return ""
	}
	return "no target has served it with this job, and the cluster's nodes have the job " + targets.NodeExporter
}

func visibleJobs(scraped Scraped, metric string, isVisible func(namespace string) bool) (all []string) {
	for namespace, jobs := range scraped.JobsWith(metric) {
		if isVisible(namespace) {
			all = append(all, jobs...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// ExplainEmpty adds a warning to a result without series, if its query selects a label or a metric that Rollcall never has.
// A strict query fails instead. It sends no request.
func (s *Session) ExplainEmpty(ctx context.Context, text string, r *Result) error {
	if !isEmpty(r.Value) {
		return nil
	}
	e := s.evaluator
	isAnonymous := query.CallerOf(ctx) == nil
	unsupplied := func(ms model.Matchers) string {
		name := ms.Required(model.NameLabel)
		isOfKubelet := strings.HasPrefix(name, "container_") || strings.HasPrefix(name, "kubelet_")
		switch {
		case catalog.HasFamily(name):
			return whyNoMachines(e.cfg.Scraped, ms)
		case NeedsExporter(e.cfg.Scraped, ms):
			return WhyNoExporter
		case (isOfKubelet || strings.HasPrefix(name, "kube_hpa_")) && !e.isScraped(name):
			return WhyUnknown
		}
		why := WhyUnsupplied(e.cfg.Scraped, ms, func(string) bool { return isAnonymous })
		if why == "" && kubemetrics.IsOmitted(name) && !e.isScraped(name) {
			return WhyUnreportedState
		}
		return why
	}
	scope := reach.Scope{Scrapes: e.cfg.Scraped != nil, Machines: e.cfg.Scraped, Recordings: e.resolver.Recordings, Unsupplied: unsupplied}
	report := reach.Check(ctx, text, scope)
	if !report.Decisive || ctx.Err() != nil {
		return nil
	}
	sentence := fmt.Sprintf("the result is empty, and the query needs %.1000s", reach.List(report.Lacks))
	if s.opts.Strict {
		return query.Errorf(query.Incomplete, "%s", sentence)
	}
	warnOfMissing(&r.Warnings, []string{sentence})
	return nil
}

// NeedsExporter reports whether a selector needs a metric of node_exporter, and no target is one. scraped may be nil.
func NeedsExporter(scraped Scraped, ms model.Matchers) bool {
	name := ms.Required(model.NameLabel)
	isOfExporter := targets.IsCollectorMetric(name) && ms.Match(targets.JobLabel, targets.NodeExporter) && catalog.MayBeScraped(ms)
	return isOfExporter && (scraped == nil || !scraped.HasExporter())
}
