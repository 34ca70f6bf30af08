package alert

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// unknownLacks returns the metrics that Rollcall lacks, and that no target may supply as the rule selects them. scraped may be nil.
func (n *needs) unknownLacks(scraped promql.Scraped, namespace string) (all []promql.Lack) {
	names := recording.Inputs{Unknown: n.unknown, Scrapable: n.scrapable}
	for _, name := range names.Missing(scraped != nil) {
		var why string
		for _, ms := range n.stored {
			if why == "" && ms.Required(model.NameLabel) == name {
				why = promql.WhyUnsupplied(scraped, ms, visibleTo(namespace))
			}
		}
		all = append(all, promql.Lack{Name: name, Why: cmp.Or(why, promql.WhyUnknown)})
	}
	return all
}

// visibleTo returns a function that reports whether the rules of a namespace may know the jobs of another.
func visibleTo(namespace string) func(string) bool {
	return func(other string) bool { return namespace == "" || other == namespace }
}

// exporterLacks returns the rule's selectors that need a target with the job of node_exporter, unless there is such a target.
// Like an unknown metric, they stop a rule in any position. scraped may be nil.
func (n *needs) exporterLacks(scraped promql.Scraped) (all []promql.Lack) {
	if scraped == nil || scraped.HasJob(targets.NodeExporter) {
		return nil
	}
	for _, ms := range n.stored {
		if !needsExporterJob(ms) {
			continue
		}
		lack := promql.Lack{Name: ms.Only(targets.JobLabel).Selector(ms.Required(model.NameLabel)), Why: promql.WhyNoExporter}
		if !slices.Contains(all, lack) {
			all = append(all, lack)
		}
	}
	return all
}

// needsExporterJob reports whether only targets with the job of node_exporter can have the series of a selector.
func needsExporterJob(ms model.Matchers) bool {
	hasJob := ms.Required(targets.JobLabel) == targets.NodeExporter
	return hasJob && ms.Required(model.NameLabel) != "" && catalog.MayBeScraped(ms)
}

// machinesHint reports a selector of the job of node_exporter that covers no node of the cluster. scraped may be nil.
func (n *needs) machinesHint(scraped promql.Scraped) string {
	if scraped == nil || scraped.HasExporterOnNodes() {
		return ""
	}
	i := slices.IndexFunc(n.stored, func(ms model.Matchers) bool { return needsExporterJob(ms) && !catalog.NamesAddresses(ms) })
	if i < 0 {
		return ""
	}
	const text = "%.100s of the job node-exporter covers only other machines, because no pod has that job"
	return fmt.Sprintf(text, n.stored[i].Required(model.NameLabel))
}

// unsupplied returns the reasons why targets do not supply the series of some selectors, by the text of each selector.
// scraped may be nil.
func (n *needs) unsupplied(scraped promql.Scraped, namespace string) map[string]string {
	reasons := map[string]string{}
	if scraped == nil {
		return reasons
	}
	for _, ms := range n.stored {
		switch name := ms.Required(model.NameLabel); {
		case n.needsNative(scraped, ms, namespace):
			reasons[ms.Selector("")] = promql.WhyNative
		case promql.NeedsExporter(scraped, ms) && !n.absence: // A rule about absent series works without the metric.
			reasons[ms.Selector("")] = promql.WhyNoExporter
		case slices.Contains(n.scrapable, name), catalog.HasFamily(name) && !n.absence:
			reasons[ms.Selector("")] = promql.WhyUnsupplied(scraped, ms, visibleTo(namespace))
		}
	}
	return reasons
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
