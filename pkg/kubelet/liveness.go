package kubelet

import (
	"cmp"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A liveness rates the evidence that a process runs in an entity. Greater values are stronger evidence.
type liveness uint8

const (
	ended   liveness = iota // no memory and no CPU, or no values
	cached                  // memory without a process, which may be left over
	running                 // a process has memory or CPU time
)

// livenessOf follows the kubelet, which treats an entity without CPU usage and resident memory as
// terminated. Some runtimes report no resident memory.
func livenessOf(s *model.Sample) liveness {
	cpu, _ := s.Get(model.CPU)
	rss, _ := s.Get(model.RSS)
	workingSet, _ := s.Get(model.WorkingSet)
	switch {
	case cpu > 0 || rss > 0:
		return running
	case workingSet > 0:
		return cached
	}
	return ended
}

// livenessOfPod returns the highest liveness of the pod's containers. The pod's own values cover all
// its sandboxes, including ended ones.
func livenessOfPod(own *model.Sample, containers []model.Sample) liveness {
	if len(containers) == 0 {
		return livenessOf(own)
	}
	liveliest := ended
	for i := range containers {
		liveliest = max(liveliest, livenessOf(&containers[i]))
	}
	return liveliest
}

// isEmptyOrEnded reports whether the sample of a pod or container has no values, or the entity has
// ended. Until the kubelet drops an ended entity, it reports a CPU usage of 0, and memory as 0 or
// not at all.
func isEmptyOrEnded(s model.Sample) bool {
	return !hasValues(&s) || s.Has(model.CPU) && livenessOf(&s) == ended
}

// appendLastCounter appends the CPU values and the working set of s, if its entity has ended and has
// used any CPU. Its other counters may have been reset.
func appendLastCounter(all []model.Sample, s *model.Sample) []model.Sample {
	if total, _ := s.Get(model.CPUTotal); total == 0 || !isEmptyOrEnded(*s) {
		return all
	}
	last := model.Sample{Name: s.Name, Start: s.Start}
	for _, m := range [...]model.Metric{model.Measured, model.CPU, model.CPUTotal, model.WorkingSet} {
		if value, ok := s.Get(m); ok {
			last.Set(m, value)
		}
	}
	return append(all, last)
}

// hasValues reports whether the sample has any value other than its time.
func hasValues(s *model.Sample) bool {
	return s.Present()&^(1<<model.Measured) != 0
}

// compareSamples orders the samples of one entity, so that the choice among duplicates is
// deterministic. It compares start times, and then the values of the metrics.
func compareSamples(a, b model.Sample) int {
	order := cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(a.Name, b.Name))
	for m := model.Metric(0); m < model.NumMetrics && order == 0; m++ {
		x, _ := a.Get(m)
		y, _ := b.Get(m)
		order = cmp.Compare(x, y)
	}
	return cmp.Or(order, cmp.Compare(a.Present(), b.Present()))
}
