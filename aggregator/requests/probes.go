package requests

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// probeExcess is the factor by which the requests to a path may exceed its declared probes, and still all be probes.
	// Kubelets add some when a container changes, and rates are extrapolated.
	probeExcess = 1.3
	// maxProbedPaths limits the spellings of paths in one query.
	maxProbedPaths = 256
)

// An endpointSet has some endpoints, each with the label that names it.
type endpointSet map[labels.Label]bool

func (s endpointSet) overlaps(other endpointSet) bool {
	for endpoint := range s {
		if other[endpoint] {
			return true
		}
	}
	return false
}

func (s endpointSet) byLabel() map[string][]string {
	values := map[string][]string{}
	for endpoint := range s {
		values[endpoint.Name] = append(values[endpoint.Name], endpoint.Value)
	}
	return values
}

// A probeGroup has workloads that one query can read: none serves clients on an endpoint that another has only for probes.
type probeGroup struct {
	workloads      []*apiv1.Workload
	probed, served endpointSet
}

// groupByProbes finds the endpoints that get no more requests than the pods' declared probes and scrapes. It needs a query only if
// a pod declares an unusual path. only is as in [reader.readFeed].
func (r *reader) groupByProbes(ctx context.Context, f feed, only *apiv1.Workload, all []*apiv1.Workload, p Span) (groups []probeGroup) {
	declared := map[*apiv1.Workload]map[string]float64{}
	paths := map[string]float64{}
	for _, w := range all {
		declared[w] = r.unusualProbes(f, w)
		if len(paths) < maxProbedPaths {
			maps.Copy(paths, declared[w])
		}
	}
	if len(paths) == 0 {
		return []probeGroup{{workloads: all}}
	}
	rates := r.endpointRates(ctx, f, only, slices.Collect(maps.Keys(paths)), p)
	for _, w := range all {
		own := probeGroup{workloads: []*apiv1.Workload{w}, probed: endpointSet{}, served: endpointSet{}}
		for endpoint, rate := range rates.highest(model.Matching(f.ownerLabel, podPattern(w)).Matches) {
			expected := declared[w][endpoint.Value]
			if expected > 0 && rate <= probeExcess*expected {
				own.probed[endpoint] = true
				continue
			}
			own.served[endpoint] = true
			if only != nil && rate < 10*expected {
				r.mixedPath = endpoint.Value
			}
		}
		groups = addToGroups(groups, own)
	}
	return groups
}

func addToGroups(groups []probeGroup, own probeGroup) []probeGroup {
	i := slices.IndexFunc(groups, func(g probeGroup) bool { return !own.probed.overlaps(g.served) && !own.served.overlaps(g.probed) })
	if i < 0 {
		return append(groups, own)
	}
	groups[i].workloads = append(groups[i].workloads, own.workloads...)
	maps.Copy(groups[i].probed, own.probed)
	maps.Copy(groups[i].served, own.served)
	return groups
}

// unusualProbes returns the rates of a pod's declared probes that the convention does not omit anyway, by each spelling of their path.
func (r *reader) unusualProbes(f feed, w *apiv1.Workload) map[string]float64 {
	isApplication := f.proxy == "" && f.namesPods()
	if !isApplication || len(httpLabels(f.statuses)) == 0 {
		return nil
	}
	isUsual := model.Matching("path", f.probes).Matches
	rates := map[string]float64{}
	for _, probe := range r.describeObjects(w).Probes {
		if probe.Path == "/metrics" || isUsual(probe.Path) {
			continue
		}
		// Routers differ in the slashes at the ends of their templates.
		bare := strings.Trim(probe.Path, "/")
		if bare == "" {
			rates["/"] += probe.PerSecond
			continue
		}
		for _, spelling := range []string{bare, "/" + bare, bare + "/", "/" + bare + "/"} {
			rates[spelling] += probe.PerSecond
		}
	}
	return rates
}

// ratesByPod has the requests a second to some endpoints of each pod.
type ratesByPod map[string]map[labels.Label]float64

// highest returns the rate of each endpoint in the busiest of some pods.
func (all ratesByPod) highest(isSelected func(pod string) bool) map[labels.Label]float64 {
	highest := map[labels.Label]float64{}
	for pod, rates := range all {
		if !isSelected(pod) {
			continue
		}
		for endpoint, rate := range rates {
			highest[endpoint] = max(highest[endpoint], rate)
		}
	}
	return highest
}

// endpointRates returns the rates of some paths, under any label that may name an endpoint.
func (r *reader) endpointRates(ctx context.Context, f feed, w *apiv1.Workload, paths []string, p Span) ratesByPod {
	var terms []string
	for _, label := range f.endpoints {
		s := f.selector(w, nil).With(model.AnyOf(label, paths...))
		if label == portLabel { // A port may be named like a path without its slash.
			s = s.With(model.Matching(label, "/.*"))
		}
		terms = append(terms, aggregation("sum", append(f.tallyLabels(), label), over("rate", s, f.requests(), p.seconds())))
	}
	found := ratesByPod{}
	if len(terms) == 0 {
		return found
	}
	r.withoutLacks(func() {
		for _, series := range r.queryFeed(ctx, f, strings.Join(terms, " or "), p, 1) {
			pod := series.Metric.Get(f.ownerLabel)
			if found[pod] == nil {
				found[pod] = map[labels.Label]float64{}
			}
			series.Metric.MatchLabels(true, f.endpoints...).Range(func(endpoint labels.Label) {
				found[pod][endpoint] = max(found[pod][endpoint], series.Floats[0].F)
			})
		}
	})
	return found
}
