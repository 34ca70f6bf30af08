package custommetrics

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/api/validate/content"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A candidate is a metric of PromQL that a name in the API may stand for.
type candidate struct {
	metric string
	role   role
	// isShared is set if the series are those that other namespaces share.
	isShared bool
}

// A role describes how the type of a candidate affects it.
type role int

const (
	// asDeclared gives the rate of a counter and the value of a gauge. Without a type, only NAME_total is a counter.
	asDeclared role = iota
	// asCounter gives a rate, and does not apply to a gauge.
	asCounter
	// asGauge gives a value, and applies only to a gauge.
	asGauge
	// asRate gives the rate of any type.
	asRate
)

// use reports whether the candidate applies to a metric of some type, and whether it then stands for the rate.
func (m candidate) use(declared targets.ValueType) (applies, isRate bool) {
	isGauge := declared == targets.Gauge
	switch m.role {
	case asCounter:
		return !isGauge, true
	case asGauge:
		return isGauge, false
	case asRate:
		return true, true
	default:
		return true, cmp.Or(declared, typeByName(m.metric)) == targets.Counter
	}
}

func typeByName(metric string) targets.ValueType {
	if strings.HasSuffix(metric, "_total") {
		return targets.Counter
	}
	return targets.Untyped
}

const containerPrefix = "container_"

// ownMetrics returns the metrics that need neither a target nor a user's rule.
var ownMetrics = sync.OnceValue(catalog.Metadata)

// candidatesOf returns the metrics that a name may stand for, in order of precedence. As with prometheus-adapter, a counter hides a gauge.
func candidatesOf(name string) []candidate {
	all := slices.Concat(totalsOf(name, asCounter), []candidate{{metric: name, role: asDeclared}}, totalsOf(name, asGauge))
	stem, isPerSecond := strings.CutSuffix(name, "_per_second")
	if !isPerSecond {
		return all
	}
	all = append(all, totalsOf(stem, asRate)...)
	if hasAnySuffix(stem, "_total", "_count", "_sum") {
		return append(all, candidate{metric: stem, role: asRate})
	}
	return append(all, candidate{metric: stem, role: asCounter})
}

func totalsOf(stem string, r role) []candidate {
	return []candidate{{metric: stem + "_seconds_total", role: r}, {metric: stem + "_total", role: r}}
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
func (r *request) candidates() (known []candidate) {
	all := slices.Concat(candidatesOf(r.metric), candidatesOf(containerPrefix+r.metric))
	known = slices.DeleteFunc(slices.Clone(all), r.isUnknown)
	if len(known) > 0 || !r.isExternal {
		return known
	}
	for _, m := range all { // client-go turns the name of an external metric to lower case.
		for _, metric := range r.listing.withCapitals(m.metric) {
			known = append(known, candidate{metric: metric, role: m.role})
		}
	}
	return slices.DeleteFunc(known, r.isUnknown)
}

func (r *request) isUnknown(m candidate) bool {
	_, isOwn := ownMetrics()[m.metric]
	return !isOwn && !r.isRecorded(m) && !r.Evaluator.Scraped().Has(r.namespace, m.metric)
}

func (r *request) isRecorded(m candidate) bool { return len(r.rules.Matching(m.matchers())) > 0 }

// metricsIn returns the sorted metrics of containers, of some rules, and of some namespaces' targets.
func metricsIn(rules *recording.Set, scraped promql.Scraped, visible func(namespace string) bool) []string {
	metrics := slices.AppendSeq(rules.Names(), maps.Keys(scraped.Metrics(visible)))
	metrics = append(metrics, containerMetrics()...)
	slices.Sort(metrics)
	return slices.Compact(metrics)
}

func containerMetrics() (all []string) {
	for metric := range ownMetrics() {
		if isOfContainers(metric) {
			all = append(all, metric)
		}
	}
	return all
}

// namesOf returns the sorted names in the API of some metrics.
func namesOf(metrics []string) (names []string) {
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
