package main

import (
	"iter"
	"maps"
	"math"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// objects provides the current nodes of a fleet, and the namespaces on each.
type objects struct{ *Fleet }

// nodeCores and nodeMemory are what nodes have for pods. The recorded node had two cores.
const nodeCores, nodeMemory = 1.93, 15 << 29

// Nodes implements [hardware.Source].
func (o objects) Nodes() iter.Seq[*hardware.Node] {
	return func(yield func(*hardware.Node) bool) {
		for _, n := range o.present() {
			object := nodeObject(n, time.Now().Unix())
			is := object.Node
			node := &hardware.Node{
				Name: n.name, Labels: maps.All(map[string]string{"kubernetes.io/hostname": n.name, "topology.kubernetes.io/zone": n.facts.Zone}),
				System: "Linux", Kernel: is.Kernel, OS: is.OS, Arch: is.Arch, Runtime: is.Runtime, Kubelet: is.Kubelet,
				Address: is.Address, Capacity: amounts(is.Capacity), Allocatable: amounts(is.Allocatable),
			}
			if n.role != nil {
				node.Start = object.Created
			}
			if !yield(node) {
				return
			}
		}
	}
}

func amounts(all state.Amounts) (converted []hardware.Amount) {
	for _, a := range all {
		converted = append(converted, hardware.Amount(a))
	}
	return converted
}

// allocatable returns the resources that a node offers to pods. All nodes have the same.
func (o objects) allocatable() model.Resources {
	has := nodeObject(o.all()[0], 0).Node.Allocatable
	return model.Resources{CPU: uint64(math.Round(has.Of("cpu") * 1e9)), Memory: uint64(has.Of("memory"))}
}
