package inventory

import (
	"iter"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// zoneLabel is the well-known label of a node's zone.
const zoneLabel = "topology.kubernetes.io/zone"

// describeEvery is how often the facts of nodes that already have some are recorded again.
const describeEvery = 5 * time.Minute

// shortGap is the longest time without samples during which a node is taken to have existed, in
// seconds. It covers a restart of the agent or of the machine.
const shortGap = 5 * 60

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

// Objects returns a source that adds the nodes of the register to those of current, with their
// [hardware.Node.Periods]. A node whose Node was deleted has no labels or conditions. A name that
// has come back has its current facts in its earlier periods too.
// Objects returns nil if current is nil.
func (inv *Inventory) Objects(current hardware.Source) hardware.Source {
	if current == nil {
		return nil
	}
	return objects{current, inv}
}

type objects struct {
	hardware.Source
	inv *Inventory
}

// Nodes implements [hardware.Source].
func (o objects) Nodes() iter.Seq[*hardware.Node] {
	current := o.Source.Nodes()
	if current == nil {
		return nil
	}
	known := o.inv.View().Register
	return func(yield func(*hardware.Node) bool) {
		exists := map[string]bool{}
		for n := range current {
			exists[n.Name] = true
			if r := known.Node(n.Name); r != nil && r.Periods.Bounds().From < n.Start-shortGap {
				again := *n
				again.Periods = joined(r.Periods.Union(period.Set{{From: n.Start, To: register.Forever}}))
				again.Start, n = again.Periods[0].From, &again
			}
			if !yield(n) {
				return
			}
		}
		now := time.Now().Unix()
		for _, n := range known.Nodes() {
			m := n.Machine
			if m == nil || exists[n.Name] {
				continue
			}
			periods := joined(n.Within(period.Period{To: now}))
			if len(periods) > 0 && !yield(&hardware.Node{
				Name: n.Name, Start: periods[0].From, Periods: periods, Address: n.Address, Capacity: m.Capacity, Allocatable: m.Allocatable,
				System: m.System, Kernel: m.Kernel, OS: m.OS, Arch: m.Arch, Runtime: m.Runtime, Kubelet: m.Kubelet,
			}) {
				return
			}
		}
	}
}

// joined returns s without its short gaps.
func joined(s period.Set) period.Set {
	all := s
	for i := 1; i < len(s); i++ {
		if s[i].From-s[i-1].To <= shortGap {
			all = all.Union(period.Set{{From: s[i-1].To, To: s[i].From}})
		}
	}
	return all
}
