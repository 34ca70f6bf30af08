package sampler

import (
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// addLastCounters adds the samples of ended pods and containers to a scrape, if their CPU counters have
// usage that no earlier sample has. So each is stored once, however long the kubelet lists it.
func (rs runs) addLastCounters(s *model.Scrape, ended []model.PodSamples) {
	for _, g := range ended {
		for _, v := range g.Samples {
			if !rs.lacks(g.Pod, &v) {
				continue
			}
			i, found := slices.BinarySearchFunc(s.Groups, g.Pod, func(g model.PodSamples, pod model.PodRef) int { return g.Pod.Compare(pod) })
			if !found {
				s.Groups = slices.Insert(s.Groups, i, model.PodSamples{Pod: g.Pod})
			}
			samples := &s.Groups[i].Samples
			j, _ := slices.BinarySearchFunc(*samples, v.Name, func(v model.Sample, name string) int { return strings.Compare(v.Name, name) })
			*samples = slices.Insert(*samples, j, v)
		}
	}
}

// lacks reports whether the CPU counter of s is newer than the stored ones. For an unknown run, that is
// certain only while it is young: it may have been stored, and forgotten since.
func (rs runs) lacks(pod model.PodRef, s *model.Sample) bool {
	total, at, ok := cpuCounter(s)
	r, known := rs[runKey{pod, s.Name}]
	switch {
	case !ok || known && at <= r.measured:
		return false
	case known && r.continuesWith(s):
		return total > r.counters[model.CPUTotal].raw
	case known && s.Start < r.start: // a predecessor
		return false
	}
	return s.Start > 0 && at-s.Start < youngFor
}
