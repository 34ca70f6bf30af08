package capacity

import (
	"cmp"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
)

const fitNote = "The fit counts CPU, memory and the limit of pods. It ignores taints, affinities, topology spread, volumes and other resources."

// describeNodes returns the capacity of all nodes and of their groups.
func describeNodes(q *apiv1.CapacityRequest, sums *totals, end *snapshot) *apiv1.NodeCapacity {
	result := &apiv1.NodeCapacity{Start: q.Start(), Step: q.Step, Label: q.NodeLabel, Labels: end.labels(), Groups: []apiv1.NodeGroup{}, Notes: []string{}}
	describe := func(name string, history *curves, nodes []*node) apiv1.NodeGroup {
		if q.Node != "" && end.lacks != "" { // No verdict would say that the amounts may be outdated.
			nodes = nil
		}
		g := describeGroup(name, history, nodes)
		addTrend(&g, q.Grid, sums.isComplete)
		if q.Node == "" {
			g.Fit = end.fit(nodes, name == "")
		}
		return g
	}
	result.All = describe("", sums.all, end.nodes)
	if q.Node == "" {
		result.Notes = append(result.Notes, fitNote)
	}
	if q.NodeLabel == "" {
		return result
	}
	members := end.groups(q.NodeLabel)
	for name := range members { // A new node may have no history yet.
		sums.groups[name] = cmp.Or(sums.groups[name], newCurves(q.Grid))
	}
	isPresent := false
	for _, name := range sortedKeys(sums.groups) {
		result.Groups = append(result.Groups, describe(name, sums.groups[name], members[name]))
		isPresent = isPresent || name != apiv1.GroupNoLabel
	}
	result.Notes = append(result.Notes, labelNote("node", q.NodeLabel, isPresent))
	return result
}

// describeGroup returns the amounts of a group. nodes are its members at the end of the period.
func describeGroup(name string, history *curves, nodes []*node) apiv1.NodeGroup {
	g := apiv1.NodeGroup{Name: name, Nodes: len(nodes), CPU: history.describe(capacity.CPU), Memory: history.describe(capacity.Memory)}
	if len(nodes) == 0 {
		return g
	}
	var allocatable, requested capacity.Amounts
	for _, n := range nodes {
		allocatable = allocatable.Plus(n.Allocatable)
		requested = requested.Plus(n.requested)
		g.Pods += n.pods
		if n.isSchedulable() {
			g.Schedulable++
		}
	}
	g.CPU.Allocatable = &allocatable[capacity.CPU]
	g.CPU.Requested = &requested[capacity.CPU]
	g.Memory.Allocatable = &allocatable[capacity.Memory]
	g.Memory.Requested = &requested[capacity.Memory]
	return g
}
