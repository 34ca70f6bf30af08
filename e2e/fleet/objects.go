package main

import (
	"iter"
	"maps"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
)

// objects provides the current nodes of a fleet, and the namespaces on each.
type objects struct{ *Fleet }

// nodeCores and nodeMemory are what nodes have for pods. The recorded node had two cores,
// which its pods used up now and then.
const nodeCores, nodeMemory = 1.93, 15 << 29

// Nodes implements [kubestate.Source].
func (o objects) Nodes() iter.Seq[*kubestate.Node] {
	return func(yield func(*kubestate.Node) bool) {
		for _, n := range o.present() {
			has := func(cores, memory float64) []kubestate.Amount {
				return []kubestate.Amount{{Resource: "cpu", Value: cores}, {Resource: "memory", Value: memory}, {Resource: "pods", Value: 110}}
			}
			node := &kubestate.Node{
				Name: n.name, Labels: maps.All(map[string]string{"kubernetes.io/hostname": n.name, "topology.kubernetes.io/zone": n.facts.Zone}),
				System: "Linux", Kernel: "6.12.0", OS: "Stand-in", Arch: "amd64", Runtime: "containerd://2.1.0", Kubelet: "v1.36.0",
				Address: n.addr.String(), Capacity: has(2, 8<<30), Allocatable: has(nodeCores, nodeMemory),
			}
			if !yield(node) {
				return
			}
		}
	}
}
