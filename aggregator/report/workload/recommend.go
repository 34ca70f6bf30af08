package workload

import (
	"cmp"
	"math"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Rule states how recommendations are computed, with a paragraph on each line. docs/workloads.md quotes it.
const Rule = "A request is the 95th percentile of the usage plus 15 %, and at least 10m and 16Mi. " +
	"A limit is the peak plus 25 %, and at least the request. Limits are only raised, unless you choose to lower or add memory limits. " +
	"A raise that fits no current node is omitted.\n" +
	"The usage is that of the current image. It needs 20 samples, which span an hour or include a completed pod.\n" +
	"Memory must cover peaks. If the peak of any image exceeds the current request or twice the new one, the request is not lowered below that peak. " +
	"After an OOM kill, the request is at least the limit that was hit, and the new limit is at least 50 % above that.\n" +
	"Throttling hides the need for CPU. If a pod was throttled in more than 5 % of its periods, " +
	"the request is not lowered, and the limit is at least 25 % above that pod's."

const (
	// The margins, in percent. Samples miss short peaks, so a limit has the larger one. An OOM kill shows
	// only that the need was higher, so its margin is the largest.
	requestMargin, limitMargin, killMargin = 15, 25, 50
	// minCPU and minMemory are the smallest requests, in millicores and bytes. Smaller ones save nothing.
	minCPU, minMemory = 10, 16 * mebibyte
	// minSamples is the fewest samples whose 95th percentile is not their maximum. minSpan, in seconds,
	// keeps the start-up of a new image from deciding alone.
	minSamples, minSpan = 20, 3600

	// cappedShare is the share of throttled periods above which the limit may have capped the 95th percentile.
	cappedShare = 1 - quantile

	mebibyte = 1 << 20
)

// recommend applies [Rule] to a container. current is the specification of the workload's newest pod.
// Another image may have other needs, whereas a revision that changes only resources or configuration
// must not discard the evidence.
func (g *group) recommend(current *workload.Spec, container string, lowerLimits bool) (r apiv1.Recommendation) {
	spec := current.Container(container)
	if spec.Name == "" {
		return r
	}
	var used workload.Container
	completed := false
	var throttled float64 // the highest share in a revision that was capped
	var cappedAt uint64   // the highest CPU limit of such a revision
	for name, revision := range g.revisions {
		then := revision.Spec.Container(container)
		if then.Name == "" || then.Image != spec.Image {
			continue
		}
		if share := g.throttled[containerKey{name, container}]; share > 0 {
			throttled, cappedAt = max(throttled, share), max(cappedAt, podlog.Amounts(then.Limits).CPU)
		}
		completed = completed || revision.Completed > 0
		for _, c := range revision.Containers {
			if c.Name == container {
				used.Merge(c)
			}
		}
	}
	cpu, memory, span := &used.Use.CPU, &used.Use.Memory, used.Sampled.To-used.Sampled.From
	longEnough := span >= minSpan || completed
	if longEnough && cpu.Len() >= minSamples {
		r.Requests.CPU = max(minCPU, plus(cpu.Quantile(quantile), requestMargin, 1))
		if throttled > 0 {
			r.Requests.CPU, r.Throttled = max(r.Requests.CPU, podlog.Amounts(spec.Requests).CPU), math.Round(100*throttled)/100
		}
		// A sample is a mean over seconds, so it does not show the bursts that a lower limit would throttle.
		if limit := podlog.Amounts(spec.Limits).CPU; limit > 0 {
			r.Limits.CPU = max(limit, r.Requests.CPU, plus(max(cpu.Highest, cappedAt), limitMargin, 1))
		}
	}
	limit := cmp.Or(podlog.Amounts(spec.Limits).Memory, podlog.Amounts(current.Limits).Memory)
	if longEnough && memory.Len() >= minSamples || limit > 0 && used.KilledAt >= limit {
		r.Requests.Memory, r.KilledAt = max(minMemory, plus(used.KilledAt, 0, mebibyte)), used.KilledAt
		if memory.Len() > 0 {
			r.Requests.Memory = max(r.Requests.Memory, plus(memory.Quantile(quantile), requestMargin, mebibyte))
		}
		r.Limits.Memory = max(r.Requests.Memory, plus(memory.Highest, limitMargin, mebibyte), plus(used.KilledAt, killMargin, mebibyte))
		// A lower limit frees nothing for the scheduler, and a peak that the period lacks would be a kill.
		if own := podlog.Amounts(spec.Limits).Memory; !lowerLimits && (own == 0 || own > r.Limits.Memory) {
			r.Limits.Memory = own
		}
	}
	if r.Requests != (apiv1.Amounts{}) {
		r.Samples, r.Seconds = max(cpu.Len(), memory.Len()), span
		r.Position = slices.IndexFunc(current.Containers, func(c state.Container) bool { return c.Name == container })
	}
	return r
}

// plus adds a percentage to a value, and rounds up to a multiple of unit.
func plus(v, percent, unit uint64) uint64 {
	return (v*(100+percent) + 100*unit - 1) / (100 * unit) * unit
}
