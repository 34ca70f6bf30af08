package capacity

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
)

// A snapshot holds the nodes and the pending pods at the end of the period.
type snapshot struct {
	// nodes is sorted by size, the largest first.
	nodes []*node
	// pending has the requests of the pods that the scheduler has failed to place.
	pending []capacity.Amounts
	// orphans has the requests of the movable pods whose Node no longer exists.
	orphans      []capacity.Amounts
	hasUnwatched bool
	// lacks explains why the snapshot is incomplete. It is empty if nothing is missing.
	lacks string
}

// A node is a Node with its pods.
type node struct {
	name string
	capacity.Node
	requested capacity.Amounts
	pods      int
	// movable is sorted by size, the largest first.
	movable []capacity.Amounts
}

func (n *node) isSchedulable() bool { return n.Ready && !n.Cordoned }

func (s *snapshot) add(name string, r *capacity.OccupancyRecord) {
	s.hasUnwatched = s.hasUnwatched || r.Unwatched
	s.pending = append(s.pending, r.Unschedulable...)
	if r.Node == nil {
		s.orphans = append(s.orphans, r.Movable...)
		return
	}
	slices.SortFunc(r.Movable, largestFirst(r.Node.Allocatable))
	s.nodes = append(s.nodes, &node{name: name, Node: *r.Node, requested: r.Requested, pods: r.Pods, movable: r.Movable})
}

// finish sorts the nodes, and notes what the snapshot lacks. Of two equal nodes, the one with more requests counts as larger.
func (s *snapshot) finish(covered *coverage.Coverage) {
	var total capacity.Amounts
	for _, n := range s.nodes {
		total = total.Plus(n.Allocatable)
	}
	bySize := largestFirst(total)
	slices.SortFunc(s.nodes, func(a, b *node) int {
		return cmp.Or(bySize(a.Allocatable, b.Allocatable), bySize(a.requested, b.requested), cmp.Compare(a.name, b.name))
	})
	switch {
	case !covered.AllResponded():
		s.lacks = fmt.Sprintf("the pods of %s are missing", obs.Count(max(1, len(covered.Missing)), "node"))
	case s.hasUnwatched || !covered.WholeExceptSampleGaps():
		s.lacks = "the states of some nodes or pods at the end of the period are missing"
	case len(s.nodes) == 0:
		s.lacks = "no node is known at the end of the period"
	}
}

// largestFirst orders amounts by the sum of their shares of a whole, so that CPU and memory weigh the same.
func largestFirst(whole capacity.Amounts) func(a, b capacity.Amounts) int {
	size := func(a capacity.Amounts) float64 {
		return a[capacity.CPU]/max(1, whole[capacity.CPU]) + a[capacity.Memory]/max(1, whole[capacity.Memory])
	}
	return func(a, b capacity.Amounts) int { return cmp.Compare(size(b), size(a)) }
}

// groups returns the nodes by the name of their group, in order.
func (s *snapshot) groups(label string) map[string][]*node {
	groups := map[string][]*node{}
	for _, n := range s.nodes {
		name := groupName(n.Labels.Get(label))
		groups[name] = append(groups[name], n)
	}
	return groups
}

// checkLabel returns an error if a label forms too many groups.
func (s *snapshot) checkLabel(label string) error {
	if len(s.groups(label)) > maxGroups {
		return tooManyGroups(label)
	}
	return nil
}

// labels returns the sorted labels that divide the nodes into several groups, but not into too many.
func (s *snapshot) labels() []string {
	names := map[string]bool{}
	for _, n := range s.nodes {
		for _, pair := range n.Labels {
			names[pair[0]] = true
		}
	}
	return slices.DeleteFunc(sortedKeys(names), func(label string) bool {
		groups := len(s.groups(label))
		return groups < 2 || groups > maxGroups
	})
}
