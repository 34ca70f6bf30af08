package serving

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
)

// mergingPort is the port at which Istio's agent serves the metrics of its pod with its own.
const mergingPort = "15020"

// probesOf returns the probes of some pods of a workload, sorted by path. A path has the highest rate that one pod gets.
func (x *Index) probesOf(namespace string, samples []pod) (all []Probe) {
	highest := map[string]float64{}
	for i := range samples {
		for path, perSecond := range x.ratesOf(namespace, &samples[i]) {
			highest[path] = max(highest[path], perSecond)
		}
	}
	for _, path := range slices.Sorted(maps.Keys(highest)) {
		all = append(all, Probe{Path: path, PerSecond: highest[path]})
	}
	return all
}

// ratesOf returns the requests per second of the kubelet and of agents to each path of a pod.
func (x *Index) ratesOf(namespace string, p *pod) map[string]float64 {
	rates := map[string]float64{}
	for _, probe := range p.template.Probes {
		rates[probe.Path] += probe.PerSecond
	}
	if x.targetsOf == nil {
		return rates
	}
	for _, t := range x.targetsOf(namespace, p.name) {
		u, err := url.Parse(t.URL)
		if err != nil || t.Interval <= 0 {
			continue
		}
		path := cmp.Or(u.Path, "/")
		if u.Port() == mergingPort {
			path = cmp.Or(p.template.MergedPath, path)
		}
		rates[path] += 1 / t.Interval.Seconds()
	}
	return rates
}
