package health

import "github.com/rollcall-metrics/rollcall/pkg/state"

// Nodes returns the current version of a node, or nil if it is unknown.
type Nodes func(name string) *state.Object

// AwaitsNodes reports whether the outage is of a DaemonSet whose pods are all on nodes that are not ready, are new, or have
// only just returned. Such a fault is the node's.
func (o *Outage) AwaitsNodes(pods []*state.Object, nodes Nodes) bool {
	if o.history.Kind != state.KindDaemonSet || len(pods) == 0 {
		return false
	}
	for _, pod := range pods {
		node := nodes(pod.Pod.Node)
		if node == nil {
			return false
		}
		isNew := o.now-node.Created < startPatience
		hasJustReturned := o.now-state.ConditionOf(node.Node.Conditions, "Ready").Since < outagePatience
		isSettled := !isLost(node) && !isNew && !hasJustReturned
		if isSettled {
			return false
		}
	}
	return true
}

// Moving reports whether the outage is of a Deployment that has lost its nodes, and may still end by itself. Kubernetes
// replaces such pods after 5 minutes by default, but never a StatefulSet's pods. pods includes the pods that are being deleted.
func (o *Outage) Moving(pods []*state.Object, nodes Nodes) bool {
	if o.history.Kind != state.KindDeployment || o.Seconds >= startPatience {
		return false
	}
	hasLostPod := false
	for _, pod := range pods {
		isReplacement := pod.Created >= o.Since
		if isLost(nodes(pod.Pod.Node)) {
			hasLostPod = true
		} else if !isReplacement {
			return false
		}
	}
	return hasLostPod
}

// isLost reports whether a node is known not to be ready. node may be nil.
func isLost(node *state.Object) bool {
	return node != nil && state.ConditionOf(node.Node.Conditions, "Ready").Status != "True"
}
