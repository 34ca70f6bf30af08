package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// nodeSizes holds the allocatable resources of the current nodes. It is zero if they are unknown.
type nodeSizes struct {
	distinct []apiv1.Amounts
	// largest has the highest amount of each resource, which may be those of different nodes.
	largest, total apiv1.Amounts
	// visible is set if the caller may see nodes.
	visible bool
}

func (s *Source) nodeSizes(ctx context.Context) (sizes nodeSizes, _ error) {
	if s.Nodes == nil {
		return sizes, nil
	}
	nodes := s.Nodes.Nodes()
	if nodes == nil {
		return sizes, nil
	}
	seen := map[apiv1.Amounts]bool{}
	for n := range nodes {
		size := podlog.Amounts(state.Amounts{
			{Resource: "cpu", Value: hardware.AmountOf(n.Allocatable, "cpu")}, {Resource: "memory", Value: hardware.AmountOf(n.Allocatable, "memory")},
		})
		if size.CPU == 0 || size.Memory == 0 {
			continue
		}
		sizes.largest, sizes.total = higher(sizes.largest, size), sum(sizes.total, size)
		if !seen[size] {
			seen[size] = true
			sizes.distinct = append(sizes.distinct, size)
		}
	}
	grant, err := s.Policy.Scope(ctx).Objects(ctx, query.Subject{})
	sizes.visible = !grant.Empty()
	return sizes, err
}

func sum(a, b apiv1.Amounts) apiv1.Amounts {
	return apiv1.Amounts{CPU: a.CPU + b.CPU, Memory: a.Memory + b.Memory}
}

func higher(a, b apiv1.Amounts) apiv1.Amounts {
	return apiv1.Amounts{CPU: max(a.CPU, b.CPU), Memory: max(a.Memory, b.Memory)}
}

// fit reports whether an empty node could run a pod with some requests, or the nodes are unknown.
func (n *nodeSizes) fit(requests apiv1.Amounts) bool {
	return len(n.distinct) == 0 || slices.ContainsFunc(n.distinct, func(size apiv1.Amounts) bool { return higher(size, requests) == size })
}

// describe returns the sentence that ends a note, or "" if the caller may not see nodes.
func (n *nodeSizes) describe() string {
	if !n.visible {
		return ""
	}
	return " A node offers at most " + describeAmounts(n.largest) + "."
}

func describeAmounts(a apiv1.Amounts) string {
	return fmt.Sprintf("%s of CPU and %s of memory", cpuQuantity(a.CPU), obs.Bytes(int64(a.Memory)))
}

// podRequests returns the requests by which the scheduler places a pod. advice has the recommendations by container.
func podRequests(spec *workload.Spec, advice map[string]*apiv1.Recommendation) apiv1.Amounts {
	var running, starting apiv1.Amounts
	for _, c := range spec.Containers { // Init containers and sidecars come first.
		requests := podlog.Amounts(c.Requests)
		if r := advice[c.Name]; r != nil {
			requests = apiv1.Amounts{CPU: cmp.Or(r.Requests.CPU, requests.CPU), Memory: cmp.Or(r.Requests.Memory, requests.Memory)}
		}
		if c.Role == state.Init {
			starting = higher(starting, sum(running, requests))
		} else {
			running = sum(running, requests)
		}
	}
	return higher(podlog.Amounts(spec.Requests), higher(running, starting))
}

// confine withdraws the raises that no node could honour, and adds notes about them.
func (n *nodeSizes) confine(w *apiv1.Workload, spec *workload.Spec) {
	if spec == nil || len(n.distinct) == 0 {
		return
	}
	advice := map[string]*apiv1.Recommendation{}
	for i := range w.Containers {
		advice[w.Containers[i].Name] = &w.Containers[i].Recommended
	}
	current, wanted := podRequests(spec, nil), podRequests(spec, advice)
	if !n.fit(current) {
		w.FitsNoNode = true
		w.Notes = append(w.Notes, "A pod requests "+describeAmounts(current)+", which fits no current node."+n.describe())
	}
	if !n.fit(wanted) && higher(current, wanted) != current {
		w.FitsNoNode = true
		w.Notes = append(w.Notes, "A pod would need "+describeAmounts(wanted)+", which fits no current node."+n.describe()+
			" The recommendation omits that raise: add replicas or a larger node.")
		n.withdrawRequests(w, current, wanted)
	}
	for i := range w.Containers {
		c := &w.Containers[i]
		if limit := &c.Recommended.Limits.Memory; *limit > max(n.largest.Memory, c.Limits.Memory) {
			w.Notes = append(w.Notes, fmt.Sprintf("Container %s would need a memory limit of %s, which no current node offers. The recommendation omits it.",
				c.Name, obs.Bytes(int64(*limit))))
			*limit = c.Limits.Memory
			if *limit > 0 {
				*limit = max(*limit, c.Recommended.Requests.Memory)
			}
		}
	}
}

// withdrawRequests keeps the current requests of a resource instead of higher ones. It does so for both resources only if one is not enough.
func (n *nodeSizes) withdrawRequests(w *apiv1.Workload, current, wanted apiv1.Amounts) {
	onlyCPU := n.fit(apiv1.Amounts{CPU: current.CPU, Memory: wanted.Memory})
	onlyMemory := !onlyCPU && n.fit(apiv1.Amounts{CPU: wanted.CPU, Memory: current.Memory})
	for i := range w.Containers {
		c := &w.Containers[i]
		if !onlyMemory {
			c.Recommended.Requests.CPU = min(c.Recommended.Requests.CPU, c.Requests.CPU)
		}
		if !onlyCPU {
			c.Recommended.Requests.Memory = min(c.Recommended.Requests.Memory, c.Requests.Memory)
		}
	}
}
