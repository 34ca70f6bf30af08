package inventory

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// zoneLabel is the well-known label of a node's zone.
const zoneLabel = "topology.kubernetes.io/zone"

// describeEvery is how often the facts of nodes that already have some are recorded again. The capacity is compared after
// each change of the nodes or the register, because queries apply the current one to the past until its change is recorded.
const describeEvery = 5 * time.Minute

// shortGap is the longest time without samples during which a node is taken to have existed, in
// seconds. It covers a restart of the agent or of the machine.
const shortGap = 5 * 60

// describe records the facts of the running nodes in the register. inv.mu must be held.
func (inv *Inventory) describe(nodesChanged bool, now time.Time) {
	if inv.cfg.Objects == nil {
		return
	}
	known := inv.register.View()
	all := inv.reached(inv.described.Add(describeEvery), now)
	lacks := func(n *register.Node) bool {
		return n != nil && n.Open && (all || n.Machine == nil || inv.started[n.Name] || n.Listed.Bounds().To != register.Forever)
	}
	if !nodesChanged && known == inv.compared && !slices.ContainsFunc(known.Nodes(), lacks) {
		return
	}
	nodes := inv.cfg.Objects.Nodes()
	if nodes == nil {
		return
	}
	inv.compared = known
	for n := range nodes {
		r := known.Node(n.Name)
		resized := r != nil && r.Open && r.Machine != nil && !slices.Equal(r.Machine.Capacity, n.Capacity)
		if !resized && !lacks(r) {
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
		inv.register.Describe(n.Name, n.Address, n.Start, m)
		delete(inv.started, n.Name)
	}
	if all {
		maps.DeleteFunc(inv.started, func(name string, _ bool) bool { return inv.agents[name] == nil })
		inv.described = now
	}
}

// recordDeletions records the end of the Nodes that no longer exist. inv.mu must be held.
//
// If a dead node was deleted while no aggregator ran, that time is unknown. Its capacity and its up of 0 then last until now.
func (inv *Inventory) recordDeletions(expected []string, now time.Time) {
	previous := inv.expected
	inv.expected = expected
	gone := map[string]*register.Node{}
	for _, n := range inv.register.View().Nodes() {
		if _, ok := slices.BinarySearch(expected, n.Name); !ok && n.Listed.Bounds().To == register.Forever {
			gone[n.Name] = n
		}
	}
	if len(gone) == 0 || inv.cfg.Objects == nil {
		return
	}
	nodes := inv.cfg.Objects.Nodes()
	if nodes == nil {
		return
	}
	for n := range nodes { // A Node may exist without being expected.
		delete(gone, n.Name)
	}
	for _, n := range gone {
		_, seen := slices.BinarySearch(previous, n.Name)
		absent, closedHere := inv.missed[n.Name]
		switch {
		case seen, !n.Open && !closedHere: // The earliest time of any aggregator counts.
			inv.register.Deleted(n.Name, now.Unix())
		case !n.Open && inv.reached(absent.since.Add(lastSlotWithin), now): // It has left while no aggregator ran.
			inv.register.Deleted(n.Name, n.Periods.Bounds().To)
		}
	}
}

// Objects returns a source that adds the nodes of the register to those of current, with their
// [hardware.Node.Periods]. A node whose Node was deleted has no labels or conditions. The earlier
// machines of a name are in [hardware.Node.Earlier].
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
			if r := known.Node(n.Name); r != nil {
				n = o.withPast(n, r)
			}
			if !yield(n) {
				return
			}
		}
		for _, r := range known.Nodes() {
			if exists[r.Name] {
				continue
			}
			all := o.machines(r, time.Now().Unix())
			if len(all) == 0 {
				continue
			}
			last := all[len(all)-1]
			last.Earlier, last.Sampled = all[:len(all)-1], r.Within(period.Period{To: register.Forever})
			if !yield(last) {
				return
			}
		}
	}
}

// withPast adds the earlier machines of its name to a current node.
func (o objects) withPast(n *hardware.Node, r *register.Node) *hardware.Node {
	since := n.Start
	if len(r.Machines) > 0 {
		since = max(since, r.Machines[len(r.Machines)-1].From)
	}
	// The slot of a node's first sample may begin before its creation.
	if len(r.Machines) == 0 && r.Periods.Bounds().From >= since-shortGap && cmp.Or(r.Listed.Bounds().From, since) >= since {
		return n
	}
	again := *n
	again.Periods, again.Earlier = period.Set{{From: since, To: register.Forever}}, o.machines(r, since)
	again.Sampled = r.Within(period.Period{To: register.Forever})
	return &again
}

// machines returns the machines that a node was before a time, oldest first.
func (o objects) machines(r *register.Node, before int64) (all []*hardware.Node) {
	// Where the register lacks the lifetime of the Node, that of its samples stands for it.
	lived := r.Listed
	if first := cmp.Or(r.Listed.Bounds().From, register.Forever); len(r.Periods) > 0 && r.Periods[0].From < first-shortGap {
		lived = lived.Union(joined(r.Periods.Within(period.Period{To: first})))
	}
	retention := max(r.Retention, o.inv.View().Register.LongestReported()) // Results have other nodes for that long.
	lived = lived.Within(period.Period{From: time.Now().Unix() - retention, To: before})
	eras := r.Machines
	if len(eras) == 0 {
		eras = []register.MachineEra{{Period: lived.Bounds(), Machine: r.Machine}}
	}
	for _, era := range eras {
		m, periods := era.Machine, lived.Within(era.Period)
		if m == nil || len(periods) == 0 {
			continue
		}
		all = append(all, &hardware.Node{
			Name: r.Name, Start: periods[0].From, Periods: periods, Address: r.Address, Capacity: m.Capacity, Allocatable: m.Allocatable,
			System: m.System, Kernel: m.Kernel, OS: m.OS, Arch: m.Arch, Runtime: m.Runtime, Kubelet: m.Kubelet,
		})
	}
	return all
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
