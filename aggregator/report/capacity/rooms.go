package capacity

import (
	"math"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
)

// A room is what a schedulable node has left for further pods.
type room struct {
	node *node
	free capacity.Amounts
	pods int
}

// holds reports whether a pod fits. Like the scheduler, it ignores a resource that the pod does not request.
func (r *room) holds(requests capacity.Amounts) bool {
	hasCPU := requests[capacity.CPU] <= max(0, r.free[capacity.CPU])
	hasMemory := requests[capacity.Memory] <= max(0, r.free[capacity.Memory])
	return r.pods > 0 && hasCPU && hasMemory
}

// rooms holds the rooms of some nodes, the largest first.
type rooms []room

func roomsOf(nodes []*node) (all rooms) {
	var total capacity.Amounts
	for _, n := range nodes {
		if !n.isSchedulable() {
			continue
		}
		r := room{node: n, free: n.Allocatable.Minus(n.requested), pods: math.MaxInt}
		if n.MaxPods > 0 {
			r.pods = n.MaxPods - n.pods
		}
		if r.pods > 0 {
			all = append(all, r)
			total = total.Plus(n.Allocatable)
		}
	}
	bySize := largestFirst(total)
	slices.SortStableFunc(all, func(a, b room) int { return bySize(a.free, b.free) })
	return all
}

// find returns the first room that holds a pod, or nil. It skips the room of a lost node, which may be nil.
func (all rooms) find(requests capacity.Amounts, lost *node) *room {
	for i := range all {
		if r := &all[i]; r.node != lost && r.holds(requests) {
			return r
		}
	}
	return nil
}

// place puts each pod into the first room that holds it, and counts the pods without one. undo removes the pods again.
// Another order might place more pods, but the scheduler does not search for one either.
func (all rooms) place(pods []capacity.Amounts, lost *node) (unplaced int, undo func()) {
	taken := make([]*room, len(pods))
	for i, requests := range pods {
		r := all.find(requests, lost)
		if r == nil {
			unplaced++
			continue
		}
		r.free = r.free.Minus(requests)
		r.pods--
		taken[i] = r
	}
	return unplaced, func() {
		for i, r := range taken {
			if r != nil {
				r.free = r.free.Plus(pods[i])
				r.pods++
			}
		}
	}
}

// largest returns the room with the most of a resource, among those with some of both resources, or nil.
func (all rooms) largest(resource int) *apiv1.LargestPod {
	var best *room
	for i := range all {
		r := &all[i]
		isLarger := best == nil || r.free[resource] > best.free[resource]
		if isLarger && r.holds(capacity.Amounts{1, 1}) {
			best = r
		}
	}
	if best == nil {
		return nil
	}
	return &apiv1.LargestPod{Node: best.node.name, CPU: best.free[capacity.CPU], Memory: best.free[capacity.Memory]}
}
