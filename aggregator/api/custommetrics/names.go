package custommetrics

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/api/validate/content"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A candidate is a metric of PromQL that a name in the API may stand for.
type candidate struct {
	metric string
	isRate bool
	// isShared is set if the series are those that other namespaces share.
	isShared bool
}

const containerPrefix = "container_"

// ownMetrics returns the metrics that need neither a target nor a user's rule.
var ownMetrics = sync.OnceValue(catalog.Metadata)

// candidatesOf returns the metrics that a name may stand for, in order of precedence. As with prometheus-adapter, a counter hides a gauge.
func candidatesOf(name string) []candidate {
	all := countersOf(name)
	if !strings.HasSuffix(name, "_total") {
		all = append(all, candidate{metric: name})
	}
	if stem, ok := strings.CutSuffix(name, "_per_second"); ok {
		all = append(all, countersOf(stem)...)
		if hasAnySuffix(stem, "_total", "_count", "_sum") {
			all = append(all, candidate{metric: stem, isRate: true})
		}
	}
	return all
}

func countersOf(stem string) []candidate {
	return []candidate{{metric: stem + "_seconds_total", isRate: true}, {metric: stem + "_total", isRate: true}}
}

// nameOf returns the name of a metric in the API.
func nameOf(metric string) string {
	if isOfContainers(metric) {
		metric = strings.TrimPrefix(metric, containerPrefix)
	}
	if stem, ok := strings.CutSuffix(metric, "_total"); ok {
		return strings.TrimSuffix(stem, "_seconds")
	}
	return metric
}

func isOfContainers(metric string) bool {
	_, isOwn := ownMetrics()[metric]
	return isOwn && strings.HasPrefix(metric, containerPrefix)
}

// matchers selects the series of the metric that add up. A pod's own cgroup repeats the sum of its containers.
func (m candidate) matchers() model.Matchers {
	ms := model.Matchers{model.Equal(model.NameLabel, m.metric)}
	if isOfContainers(m.metric) && !strings.HasPrefix(m.metric, "container_network_") {
		ms = append(ms, model.Present(model.ContainerLabel))
	}
	return ms
}

// candidates returns the metrics that the requested name may stand for, and that are known to exist.
func (r *request) candidates() []candidate {
	all := slices.Concat(candidatesOf(r.metric.Name), candidatesOf(containerPrefix+r.metric.Name))
	return slices.DeleteFunc(all, func(m candidate) bool {
		_, isOwn := ownMetrics()[m.metric]
		return !isOwn && !r.isRecorded(m) && !r.Evaluator.Scraped().Has(r.namespace, m.metric)
	})
}

func (r *request) isRecorded(m candidate) bool { return len(r.rules.Matching(m.matchers())) > 0 }

// namesIn returns the sorted names in the API of the metrics of containers, of some rules, and of some namespaces' targets.
func namesIn(rules *recording.Set, scraped promql.Scraped, visible func(namespace string) bool) (names []string) {
	metrics := slices.AppendSeq(rules.Names(), maps.Keys(scraped.Metrics(visible)))
	for metric := range ownMetrics() {
		if isOfContainers(metric) {
			metrics = append(metrics, metric)
		}
	}
	for _, metric := range metrics {
		name := nameOf(metric)
		fitsPath := name != "" && len(name) <= maxName && len(content.IsPathSegmentName(name)) == 0
		if fitsPath && !hasAnySuffix(metric, "_bucket", "_created") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func hasAnySuffix(s string, suffixes ...string) bool {
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(s, suffix) })
}
