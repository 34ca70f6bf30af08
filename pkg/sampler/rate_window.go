package sampler

import (
	"math"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// idleBelow is the usage, in nanocores, below which a reported rate of 0 is accepted. It rounds
	// to 0 millicores.
	idleBelow = 500_000
	// maxMeanSeconds is the longest window over which the mean is the newest available rate: twice
	// the kubelet's longest interval. After a longer gap, the kubelet's own rate is newer.
	maxMeanSeconds = 60
	// minMeanAge is the age, in seconds, that an entity needs for a mean since its start, because
	// timestamps are whole seconds.
	minMeanAge = 10
	// youngFor is the age up to which the kubelet may have only one measurement of an entity: twice
	// its longest interval.
	youngFor = 60 // s
	// A mean is rejected if it exceeds the kubelet's rate both by the factor maxMeanRatio and by
	// oneCore (in nanocores). The counter's increase then includes earlier usage: that of a
	// container that was missing from a sum, or usage from before a container's reported start. A
	// workload that has just gone idle differs as much from its mean, and the kubelet's rate suits
	// it too.
	maxMeanRatio, oneCore = 10, 1_000_000_000
	// maxStartRate is the highest mean since a container's start, in nanocores, that is accepted
	// without a rate from the kubelet. A higher one suggests a wrong start time. A container that
	// does start so busy has no rate until its second measurement.
	maxStartRate = 4 * oneCore
)

// A RateWindow derives the interval over which each CPU rate was measured from consecutive samples.
// It holds the last sample of each entity, including the derived values.
type RateWindow map[entity]lastSample

// A lastSample is an entity's last sample, and the base of its counter's next increase. If the
// counter fell, the sample has no counter, and the stored counter continues from the previous
// value.
type lastSample struct {
	model.Sample
	total uint64
	at    int64
}

// An entity identifies a node, a pod or a container across slots. A restarted container is a new
// entity. The start time of a node or a pod is ignored, because it is unreliable: some runtimes
// report that of the newest cgroup or sandbox, and the light form reports yet another.
type entity struct {
	pod   model.PodRef
	name  string
	start int64 // of a container
}

func entityOf(pod model.PodRef, s *model.Sample) entity {
	if s.Name == "" {
		return entity{pod: pod}
	}
	return entity{pod, s.Name, s.Start}
}

// See advances to the next sample of one of the pod's entities, or of the node if pod is
// empty, and sets its CPUWindow and CPUMean if they are known. If the kubelet reports no
// rate, or one that the counter contradicts, the mean from the counter replaces it. The
// kubelet reports 0 until it has two measurements. A second RateWindow that sees the
// results leaves them unchanged.
func (w RateWindow) See(pod model.PodRef, s *model.Sample) (contradicted bool) {
	total, at, ok := cpuCounter(s)
	e := entityOf(pod, s)
	before, known := w[e]
	if !ok {
		if known && at > before.at {
			w[e] = lastSample{*s, before.total, at}
		}
		return false
	}
	cpu, hasCPU := s.Get(model.CPU)
	zero := hasCPU && cpu == 0
	totalBefore, atBefore := before.total, before.at
	var mean, window uint64 // nanocores over milliseconds up to at
	switch age := at - s.Start; {
	case known && at == atBefore: // a repeated measurement
		cpuBefore, had := before.Get(model.CPU)
		contradicted = zero && (!had || cpuBefore > 0) || had && cpu > cpuBefore+oneCore
		mean, window = storedMean(&before.Sample)
	case known && total < totalBefore: // the counter was reset at an unknown time
		contradicted = zero && busy(total, at-atBefore)
	case known && at < atBefore: // the clock was set back by an unknown amount
		contradicted = zero && total > totalBefore
	case known && !hasCPU && !before.Has(model.CPUTotal):
		// The counter may have recovered from a dip. Then it grew over a longer time.
	case known:
		grown, seconds := total-totalBefore, at-atBefore
		contradicted = zero && busy(grown, seconds)
		if overstated(cpu, grown, seconds) {
			contradicted, cpu = true, 0
		}
		mean, window = meanAndWindow(cpu, grown, seconds)
	case s.Start > 0 && age >= 0 && age < youngFor:
		contradicted = zero && (age == 0 || busy(total, age))
		// The counters of nodes and pods may be older than their start.
		if age >= minMeanAge && s.Name != "" && (cpu > 0 || total/uint64(age) <= maxStartRate) {
			mean, window = meanAndWindow(cpu, total, age)
		}
		// For an older entity seen for the first time, a rate of 0 is accepted. An entity that has
		// gone idle is more likely than a kubelet that has just started too.
	}
	if contradicted {
		s.Unset(model.CPU)
	}
	if window > 0 {
		s.Set(model.CPUWindow, window)
		if !s.Has(model.CPU) {
			s.Set(model.CPU, mean)
		} else if cpu != mean {
			s.Set(model.CPUMean, mean)
		}
	}
	w[e] = lastSample{*s, total, at}
	return contradicted
}

// cpuCounter returns the sample's CPU counter and the time of its measurement, in Unix seconds. ok
// is false if either is missing.
func cpuCounter(s *model.Sample) (total uint64, at int64, ok bool) {
	total, hasTotal := s.Get(model.CPUTotal)
	seconds, hasTime := s.Get(model.Measured)
	return total, int64(seconds), hasTotal && hasTime
}

// storedMean returns the mean and window that See has set in s. A window of 0 means unknown.
func storedMean(s *model.Sample) (mean, window uint64) {
	window, _ = s.Get(model.CPUWindow)
	mean, ok := s.Get(model.CPUMean)
	if !ok {
		mean, _ = s.Get(model.CPU)
	}
	return mean, window
}

// meanAndWindow returns the mean rate, in nanocores, and its window, in milliseconds, for a counter
// that grew by grown nanoseconds. The window is 0 if it is unknown. seconds may be off by one,
// because timestamps are whole seconds.
//
// cpu is the kubelet's rate, or 0 if there is none. If that rate explains the increase, it is the
// rate between the two measurements and gives the window to the millisecond. Otherwise the kubelet
// measured in between, and the window of its rate is unknown.
func meanAndWindow(cpu, grown uint64, seconds int64) (mean, window uint64) {
	mean, window = grown/uint64(seconds), uint64(seconds)*1000
	if cpu > 0 && cpu != mean { // a stored rate equals the mean if the kubelet reported none
		if took := float64(grown) / float64(cpu); math.Abs(took-float64(seconds)) < 1 {
			return cpu, uint64(math.Round(took * 1000))
		}
		if seconds > maxMeanSeconds || mean/maxMeanRatio > cpu && mean-cpu > oneCore {
			return 0, 0
		}
	}
	if seconds > int64(staleAfter/time.Second) {
		return 0, 0 // too long for a current rate
	}
	return mean, window
}

// overstated reports whether the kubelet's rate is impossible for a counter that grew by so
// many nanoseconds in so many seconds: at that rate, one second would use more. The kubelet
// reports such a rate if its counter dipped in a measurement that the agent did not see.
func overstated(cpu, grown uint64, seconds int64) bool {
	return cpu > grown && cpu-grown/uint64(seconds) > oneCore
}

// busy reports whether nanos of CPU time in the given seconds round to more than 0 millicores.
func busy(nanos uint64, seconds int64) bool {
	return seconds > 0 && nanos/uint64(seconds) >= idleBelow
}
