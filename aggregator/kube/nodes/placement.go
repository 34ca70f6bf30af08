package nodes

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
)

// Placement returns the nodes as the placement of copies needs them. The store keeps them current.
func (c *Store) Placement() *placement.Nodes { return &c.placement }

// leaving returns the reason why n may go soon, or "".
func leaving(n *corev1.Node) string {
	switch {
	case n.DeletionTimestamp != nil:
		return "being deleted"
	case n.Spec.Unschedulable:
		return "cordoned"
	}
	for _, t := range n.Spec.Taints {
		switch t.Key {
		// Karpenter used the second key before its version 1. The Cluster Autoscaler sets the last
		// one minutes before it removes a node, and the one before only seconds before.
		case "karpenter.sh/disrupted", "karpenter.sh/disruption", "ToBeDeletedByClusterAutoscaler", "DeletionCandidateOfClusterAutoscaler":
			return "tainted with " + t.Key
		}
	}
	if slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status != corev1.ConditionTrue
	}) {
		return "not ready"
	}
	return ""
}

// forPlacement returns the facts that placement needs.
func (n node) forPlacement() placement.Node {
	labels := Labels{n.labels}
	return placement.Node{
		Name: n.state.Name, Zone: labels.Get(corev1.LabelTopologyZone), Address: n.state.Address,
		Created: n.created, Leaving: n.leaving, Labels: labels,
	}
}
