package alert

import (
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	whyNoExporter = "Rollcall does not have this metric; scrape node_exporter for it, in one of alerts.trustedNamespaces"
	whyUnreported = "Rollcall does not have this metric, and no node_exporter has reported it; its collector may be off"
	// exporterMetric is a metric that each node_exporter has, and Rollcall does not.
	exporterMetric = "node_scrape_collector_success"
)

// exporterLacks returns the rule's selectors that need a target with the job of node_exporter, unless there is such a target.
// Like an unknown metric, they stop a rule in any position. scraped may be nil.
func (n *needs) exporterLacks(scraped promql.Scraped) (all []promql.Lack) {
	if scraped == nil || scraped.HasJob(targets.NodeExporter) {
		return nil
	}
	for _, ms := range n.stored {
		name := ms.Required(model.NameLabel)
		if name == "" || ms.Required(targets.JobLabel) != targets.NodeExporter || !catalog.MayBeScraped(ms) {
			continue
		}
		lack := promql.Lack{Name: ms.Only(targets.JobLabel).Selector(name), Why: whyNoExporter}
		if !slices.Contains(all, lack) {
			all = append(all, lack)
		}
	}
	return all
}

// unsupplied returns the reasons why targets do not supply the series of some selectors, by the text of each selector.
// scraped may be nil.
func (n *needs) unsupplied(scraped promql.Scraped, namespace string) map[string]string {
	reasons := map[string]string{}
	if scraped == nil {
		return reasons
	}
	for _, ms := range n.stored {
		why := n.whyNotExported(scraped, ms)
		if n.needsNative(scraped, ms, namespace) {
			why = promql.WhyNative
		}
		if why != "" {
			reasons[ms.Selector("")] = why
		}
	}
	return reasons
}

// whyNotExported returns the reason if a selector needs a metric of node_exporter that no target has had, or else "".
// A rule about absent series works without the metric.
func (n *needs) whyNotExported(scraped promql.Scraped, ms model.Matchers) string {
	name := ms.Required(model.NameLabel)
	isOfExporter := targets.IsExporterMetric(name) && ms.Match(targets.JobLabel, targets.NodeExporter) && catalog.MayBeScraped(ms)
	switch {
	case !isOfExporter || n.absence || scraped.Has("", name):
		return ""
	case scraped.HasJob(targets.NodeExporter) || scraped.Has("", exporterMetric):
		return whyUnreported
	}
	return whyNoExporter
}

// needsNative reports whether a selector of the rule needs a native histogram. The buckets of another tenant do not count,
// because it could then stop the rule.
func (n *needs) needsNative(scraped promql.Scraped, ms model.Matchers, namespace string) bool {
	name := ms.Required(model.NameLabel)
	if !n.histograms[name] || !promql.NeedsNative(name, n.stored) {
		return false
	}
	scope := n.scopeOf(name, namespace)
	isReliable := func(owner string, trusted bool) bool { return trusted || owner == scope }
	return scraped.HasFrom(name+"_bucket", isReliable) && !scraped.Has(scope, name)
}

// histogramsOf returns the metrics that functions such as histogram_quantile read, also through recording rules.
func histogramsOf(inputs []recording.Input) map[string]bool {
	names := map[string]bool{}
	for _, input := range inputs {
		for _, ms := range promql.HistogramSelectors(input.Expr) {
			names[ms.Required(model.NameLabel)] = true
		}
		if input.Rule == nil || !names[input.Rule.Name] {
			continue
		}
		for _, ms := range parser.ExtractSelectors(input.Expr) {
			names[model.Matchers(ms).Required(model.NameLabel)] = true
		}
	}
	return names
}
