package health

import (
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// spotPatience is how long a spot instance may be not ready, in seconds. kube-prometheus-stack gives any node as long.
const spotPatience = 900

// Nodes returns the current version of a node, or nil if it is unknown.
type Nodes func(name string) *state.Object

// AwaitsNodes reports whether the outage is of a DaemonSet or of static pods, and all pods are on nodes that are not ready, are new,
// or have only just returned. Such a fault is the node's. A pod that does not exist is a fault of the DaemonSet.
func (o *Outage) AwaitsNodes(pods []*state.Object, nodes Nodes) bool {
	if !isBoundToNodes(o.history.Kind) || len(pods) == 0 {
		return false
	}
	if r := OfWorkload(o.history.Kind, o.history.Last()); r != nil && len(pods) < r.Desired {
		return false
	}
	for _, pod := range pods {
		node := nodes(pod.Pod.Node)
		if node == nil {
			return false
		}
		isNew := o.now-node.Created < startPatience
		hasJustReturned := o.now-state.ConditionOf(node.Node.Conditions, "Ready").Since < outagePatience
		isSettled := !IsLost(node) && !isNew && !hasJustReturned
		if isSettled {
			return false
		}
	}
	return true
}

func isBoundToNodes(kind state.Kind) bool {
	return kind == state.KindDaemonSet || kind == state.KindStaticPod
}

// Moving reports whether the outage is of a workload that has lost its nodes, and may still end by itself. pods includes
// the pods that have been deleted during the outage.
func (o *Outage) Moving(pods []*state.Object, nodes Nodes) bool {
	if o.Seconds >= startPatience {
		return false
	}
	hasLostPod := false
	for _, pod := range pods {
		isReplacement := pod.Created >= o.Since
		hasFailedAgain := pod.Deleting == 0 && hasFailed(pod)
		if o.replaces(pod, nodes(pod.Pod.Node)) {
			hasLostPod = true
		} else if !isReplacement || hasFailedAgain {
			return false
		}
	}
	return hasLostPod
}

// replaces reports whether Kubernetes is going to replace a pod on a node. For a ReplicaSet, it does so 5 minutes after the
// node was lost, by default. A StatefulSet waits until the Node is deleted, and so may any other owner.
// A node that has returned during the outage still counts, because its pods or their replacements must start.
func (o *Outage) replaces(pod, node *state.Object) bool {
	wasLost := IsLost(node) || o.sawReturnOf(node)
	switch {
	case !wasLost, isBoundToNodes(o.history.Kind):
		return false
	case o.history.Kind == state.KindDeployment, replicaSetOf(pod) != "":
		return true
	default:
		return node.Deleting != 0 || isSpot(node)
	}
}

// sawReturnOf reports whether a node that is older than the outage has become ready during it. node may be nil.
func (o *Outage) sawReturnOf(node *state.Object) bool {
	return node != nil && node.Created < o.Since && state.ConditionOf(node.Node.Conditions, "Ready").Since > o.Since
}

// DeletedNode returns what a [Nodes] returns for a node that is known to be deleted.
func DeletedNode() *state.Object { return &state.Object{Deleting: 1, Node: new(state.Node)} }

// MayBeReclaimed reports whether a node is a spot instance that has recently stopped being ready. A cloud may take it
// without notice, and deletes its Node minutes later. now is in Unix seconds.
func MayBeReclaimed(node *state.Object, now int64) bool {
	return isSpot(node) && now-state.ConditionOf(node.Node.Conditions, "Ready").Since < spotPatience
}

// isSpot reports whether a node has a label by which clouds and provisioners mark spot and preemptible instances.
func isSpot(node *state.Object) bool {
	for _, label := range node.Labels {
		switch name, value := label[0], strings.ToLower(label[1]); name {
		case "karpenter.sh/capacity-type", "eks.amazonaws.com/capacityType", "cloud.google.com/gke-provisioning",
			"kubernetes.azure.com/scalesetpriority", "kubernetes.azure.com/priority", "node.kubernetes.io/lifecycle":
			if value == "spot" || value == "preemptible" {
				return true
			}
		case "cloud.google.com/gke-spot", "cloud.google.com/gke-preemptible", "node-role.kubernetes.io/spot-worker":
			if value != "false" {
				return true
			}
		}
	}
	return false
}

// IsLost reports whether a node is known not to be ready. node may be nil.
func IsLost(node *state.Object) bool {
	return node != nil && state.ConditionOf(node.Node.Conditions, "Ready").Status != "True"
}

// LostAt returns when a node stopped being ready, in Unix seconds, or 0 if it is ready.
func LostAt(node *state.Object) int64 {
	if !IsLost(node) {
		return 0
	}
	return state.ConditionOf(node.Node.Conditions, "Ready").Since
}
