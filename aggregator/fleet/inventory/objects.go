package inventory

import (
	"iter"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/register"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// zoneLabel is the well-known label of a node's zone.
const zoneLabel = "topology.kubernetes.io/zone"

// describeEvery is how often the facts of nodes that already have some are recorded again.
const describeEvery = 5 * time.Minute

// describe records the facts of the running nodes in the register. inv.mu must be held.
func (inv *Inventory) describe(now time.Time) {
	if inv.cfg.Objects == nil {
		return
	}
	known := inv.register.View()
	all := now.Sub(inv.described) >= describeEvery
	lacks := func(n *register.Node) bool { return n != nil && n.Open && (all || n.Machine == nil) }
	if !slices.ContainsFunc(known.Nodes(), lacks) {
		return
	}
	nodes := inv.cfg.Objects.Nodes()
	if nodes == nil {
		return
	}
	for n := range nodes {
		if !lacks(known.Node(n.Name)) {
			continue
		}
		m := register.Machine{
			System: n.System, Kernel: n.Kernel, OS: n.OS, Arch: n.Arch, Runtime: n.Runtime, Kubelet: n.Kubelet,
			Capacity: n.Capacity, Allocatable: n.Allocatable,
		}
		if n.Labels != nil {
			for key, value := range n.Labels {
				if key == zoneLabel {
					m.Zone = value
				}
			}
		}
		inv.register.Describe(n.Name, n.Address, m)
	}
	if all {
		inv.described = now
	}
}

// Objects returns a source that adds the nodes of the register to those of current, for the periods
// before their Node existed or after it was deleted. Such a node has [kubestate.Node.End] set, and
// no labels or conditions. Objects returns nil if current is nil.
func (inv *Inventory) Objects(current kubestate.Source) kubestate.Source {
	if current == nil {
		return nil
	}
	return objects{current, inv}
}

type objects struct {
	kubestate.Source
	inv *Inventory
}

// Nodes implements [kubestate.Source].
func (o objects) Nodes() iter.Seq[*kubestate.Node] {
	current := o.Source.Nodes()
	if current == nil {
		return nil
	}
	known := o.inv.View().Register
	return func(yield func(*kubestate.Node) bool) {
		created := map[string]int64{}
		for n := range current {
			if created[n.Name] = n.Start; !yield(n) {
				return
			}
		}
		now := time.Now().Unix()
		for _, n := range known.Nodes() {
			if n.Machine == nil {
				continue
			}
			before := period.Period{To: now}
			if start, ok := created[n.Name]; ok {
				before.To = start
			}
			if n.Periods.Bounds().From >= before.To {
				continue
			}
			for _, p := range n.Within(before) {
				m := n.Machine
				if !yield(&kubestate.Node{
					Name: n.Name, Start: p.From, End: p.To, Address: n.Address, Capacity: m.Capacity, Allocatable: m.Allocatable,
					System: m.System, Kernel: m.Kernel, OS: m.OS, Arch: m.Arch, Runtime: m.Runtime, Kubelet: m.Kubelet,
				}) {
					return
				}
			}
		}
	}
}
