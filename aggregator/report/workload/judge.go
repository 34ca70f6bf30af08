package workload

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A container is over-provisioned if it requests excess times its recommendation, and its pods together would free
// worthCPU millicores or worthMemory bytes.
const excess, worthCPU, worthMemory = 2, 500, 1 << 30

// scheduledPods is a number of pods that have a node, and the same requests.
type scheduledPods struct {
	spec *workload.Spec
	pods uint64
}

// schedule counts the current pods of a node's record, and returns the memory that this took, in bytes.
func (g *group) schedule(r *workload.Record) (grown int) {
	isSame := func(a, b state.Container) bool {
		return a.Name == b.Name && a.Role == b.Role && slices.Equal(a.Requests, b.Requests)
	}
	for i, s := range g.scheduled {
		if slices.Equal(s.spec.Requests, r.Spec.Requests) && slices.EqualFunc(s.spec.Containers, r.Spec.Containers, isSame) {
			g.scheduled[i].pods += uint64(r.Pods)
			return 0
		}
	}
	g.scheduled = append(g.scheduled, scheduledPods{r.Spec, uint64(r.Pods)})
	return specBytes * len(r.Spec.Containers)
}

// specBytes is the approximate memory of a container's specification.
const specBytes = 256

// judge compares the requests of a container with its usage.
func judge(c *apiv1.WorkloadContainer, scheduled []scheduledPods) {
	exceeds := func(used *uint64, request uint64) bool { return used != nil && request > 0 && *used > request }
	// The memory limit kills a container, whereas the CPU limit only throttles it.
	nearLimit := c.Max.Memory != nil && c.Limits.Memory > 0 && float64(*c.Max.Memory) >= problems.Full*float64(c.Limits.Memory)
	c.ShortOfCPU = exceeds(c.P95.CPU, c.Requests.CPU)
	c.ShortOfMemory = exceeds(c.P95.Memory, c.Requests.Memory) || nearLimit
	if c.Role == state.Init { // It holds its request only while its pod starts.
		return
	}
	var pods uint64
	for _, s := range scheduled {
		pods += s.pods
		c.Unused = sum(c.Unused, times(s.pods, unused(podlog.Amounts(s.spec.Container(c.Name).Requests), c.P95)))
	}
	isExcessive := func(request, advice, worth uint64) bool {
		return advice > 0 && request >= excess*advice && pods*(request-advice) >= worth
	}
	advice := c.Recommended.Requests
	c.OverProvisioned = isExcessive(c.Requests.CPU, advice.CPU, worthCPU) || isExcessive(c.Requests.Memory, advice.Memory, worthMemory)
}

// unused returns the part of some requests that is above the usage. It is 0 where that is unknown.
func unused(requests apiv1.Amounts, used apiv1.Used) (left apiv1.Amounts) {
	if used.CPU != nil {
		left.CPU = requests.CPU - min(requests.CPU, *used.CPU)
	}
	if used.Memory != nil {
		left.Memory = requests.Memory - min(requests.Memory, *used.Memory)
	}
	return left
}

func times(n uint64, a apiv1.Amounts) apiv1.Amounts {
	return apiv1.Amounts{CPU: n * a.CPU, Memory: n * a.Memory}
}

// totalOf returns what the scheduled pods of a workload request together, and leave unused.
func totalOf(w *apiv1.Workload, scheduled []scheduledPods) (total apiv1.Requested) {
	for _, s := range scheduled {
		total.Requests = sum(total.Requests, times(s.pods, podRequests(s.spec, nil)))
		total.Unused = sum(total.Unused, times(s.pods, unusedByPod(w, s.spec)))
	}
	return total
}

// unusedByPod returns the requests of one pod that are above the usage of its containers.
func unusedByPod(w *apiv1.Workload, spec *workload.Spec) (left apiv1.Amounts) {
	var used apiv1.Used
	for _, c := range w.Containers {
		if own := spec.Container(c.Name); own.Name != "" && own.Role != state.Init {
			left = sum(left, unused(podlog.Amounts(own.Requests), c.P95))
			used = apiv1.Used{CPU: sumOfKnown(used.CPU, c.P95.CPU), Memory: sumOfKnown(used.Memory, c.P95.Memory)}
		}
	}
	// The containers share any pod-level requests.
	shared := podlog.Amounts(spec.Requests)
	if shared.CPU > 0 {
		left.CPU = unused(shared, used).CPU
	}
	if shared.Memory > 0 {
		left.Memory = unused(shared, used).Memory
	}
	return left
}

func sumOfKnown(a, b *uint64) *uint64 {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	return new(*a + *b)
}

// caveats returns what a user should know before applying the recommendation.
func caveats(w *apiv1.Workload, spec *workload.Spec) (notes []string) {
	advised, staysGuaranteed := false, true
	for _, c := range w.Containers {
		r := c.Recommended
		if r.KilledAt > 0 {
			notes = append(notes, fmt.Sprintf("Container %s was killed for lack of memory. More memory does not cure a leak.", c.Name))
		}
		if r.Throttled > 0 {
			notes = append(notes, fmt.Sprintf("Container %s was throttled in %.0f %% of its CPU periods, so its CPU request is not lowered.", c.Name, 100*r.Throttled))
		}
		advised = advised || r != apiv1.Recommendation{}
		staysGuaranteed = staysGuaranteed && r.Requests == r.Limits
	}
	switch {
	case !advised:
	case w.Requests != apiv1.Amounts{} || w.Limits != apiv1.Amounts{}:
		notes = append(notes, "The pods also have pod-level resources, which the recommended values must not exceed.")
	case !staysGuaranteed && !slices.ContainsFunc(spec.Containers, isBurstable):
		notes = append(notes, "The pods have the QoS class Guaranteed. They would lose it, because the recommended requests are below the limits.")
	}
	return notes
}

func isBurstable(c state.Container) bool {
	limits := podlog.Amounts(c.Limits)
	return limits.CPU == 0 || limits.Memory == 0 || limits != podlog.Amounts(c.Requests)
}
