package story

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The size of every node.
const (
	nodeCores, allocatableCores   = 4, 3.92
	nodeMemory, allocatableMemory = 16 * gi, 15 * gi
	nodeDisk                      = 100 * gi
)

// A Node is a node of the story.
type Node struct {
	Name, Zone string
	Created    int64
	// Died is the last slot with samples, and Deleted the time at which the Node was deleted. Both
	// are 0 for a node that lives.
	Died, Deleted int64

	pressure, lost int64 // when it reports memory pressure, and when it stops being ready
	system         load
	pods           []*pod // of all times, sorted like the groups of a scrape
}

// NewNode returns a node without pods.
func NewNode(name, zone string, created int64) *Node {
	return &Node{
		Name: name, Zone: zone, Created: created, pressure: never, lost: never,
		system: load{cores: 0.09, bytes: 900 * mi, seed: hash(name)},
	}
}

func (n *Node) ref() state.Ref { return state.Ref{Kind: state.KindNode, Name: n.Name, UID: n.Name} }

// Namespaces returns the namespaces of all pods that the node ever has.
func (n *Node) Namespaces() (names []string) {
	for _, p := range n.pods {
		names = append(names, p.Namespace)
	}
	return slices.Compact(names)
}

// ChangesAt reports whether the state of the node changes in a slot.
func (n *Node) ChangesAt(t int64) bool { return t == n.pressure || t == n.lost }

// Object returns the state of the node at t, without an address.
func (n *Node) Object(t int64) *state.Object {
	has := func(cores, memory float64) state.Amounts {
		return state.Amounts{{Resource: "cpu", Value: cores}, {Resource: "memory", Value: memory}, {Resource: "pods", Value: 110}}
	}
	node := &state.Node{
		System: "linux", Kernel: "6.12.0", OS: "Simulated", Arch: "amd64", Runtime: "containerd://2.1.0", Kubelet: "v1.36.0",
		Capacity: has(nodeCores, nodeMemory), Allocatable: has(allocatableCores, allocatableMemory),
		Conditions: []state.Condition{
			{Type: "MemoryPressure", Status: "False", Reason: "KubeletHasSufficientMemory", Since: n.Created},
			{Type: "DiskPressure", Status: "False", Reason: "KubeletHasNoDiskPressure", Since: n.Created},
			{Type: "PIDPressure", Status: "False", Reason: "KubeletHasSufficientPID", Since: n.Created},
			{Type: "Ready", Status: "True", Reason: "KubeletReady", Since: n.Created},
		},
	}
	if t >= n.pressure {
		node.Conditions[0] = state.Condition{Type: "MemoryPressure", Status: "True", Reason: "KubeletHasInsufficientMemory", Since: n.pressure}
		node.Taints = []state.Taint{{Key: "node.kubernetes.io/memory-pressure", Effect: "NoSchedule"}}
	}
	if t >= n.lost {
		for i, c := range node.Conditions {
			node.Conditions[i] = state.Condition{Type: c.Type, Status: "Unknown", Reason: "NodeStatusUnknown", Since: n.lost}
		}
		node.Taints = append(node.Taints, state.Taint{Key: "node.kubernetes.io/unreachable", Effect: "NoExecute"})
	}
	pool := "general"
	if n.Name == "node-2" { // It runs the databases.
		pool = "data"
	}
	return &state.Object{Created: n.Created, Node: node, Labels: state.Labels{{"kubernetes.io/hostname", n.Name}, {"pool", pool}, {"topology.kubernetes.io/zone", n.Zone}}}
}
