package discovery

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/assignment"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A Fleet describes the nodes and their agents.
type Fleet struct {
	assignment.Fleet
	// Searching is set while running agents may not have joined this aggregator yet.
	Searching bool
}

// SetFleet replaces the nodes and their agents. It lists the resource [Nodes].
func (d *Discovery) SetFleet(f Fleet) {
	addresses := f.Addresses()
	d.change(func() {
		d.setNodeAddresses(addresses)
		before := d.fleet
		d.fleet = f
		hasChanged := func(node string) bool {
			old, current := before.Node(node), f.Node(node)
			return old.Zone != current.Zone || old.Agentless != current.Agentless
		}
		for _, h := range d.podsOfNodes(hasChanged) {
			d.classify(h)
			if slices.ContainsFunc(h.results, func(r monitor.Result) bool { return r.Pool.DependsOnZone() }) {
				d.namespaces[h.namespace].changedPods[h.name] = true
			}
		}
		d.watches.setListed(Nodes)
		d.mustAssign = true
	})
}

// podsOfNodes returns the hosts with results that run on some nodes. It may repeat one. The caller holds d.mu.
func (d *Discovery) podsOfNodes(selects func(node string) bool) (all []*host) {
	for name, n := range d.nodes {
		if selects(name) {
			all = slices.AppendSeq(all, maps.Keys(n.hosts))
		}
	}
	all = slices.AppendSeq(all, maps.Values(d.remote))
	return slices.DeleteFunc(all, func(h *host) bool { return !selects(h.home) })
}

// assign places the remote hosts, if anything has changed. It chooses their nodes without the lock.
func (d *Discovery) assign() {
	d.mu.Lock()
	if !d.mustAssign {
		d.mu.Unlock()
		return
	}
	d.mustAssign = false
	fleet := d.fleet
	hosts := make([]assignment.Host, 0, len(d.remote))
	for _, h := range d.remote {
		hosts = append(hosts, d.describe(h))
	}
	d.mu.Unlock()

	assigned := fleet.Assign(hosts, time.Now())

	d.mu.Lock()
	defer d.mu.Unlock()
	d.tentative = fleet.Searching && len(hosts) > 0
	// No list is sent while a watch fails, and results must not assume that a target has moved.
	mayMove := d.watches.err() == nil || !d.settled
	for key, h := range d.remote {
		if h.on == nil || mayMove && assigned[key] != "" {
			d.place(h, cmp.Or(assigned[key], h.home))
		}
	}
}

// describe returns what the assignment needs of a host. The caller holds d.mu.
func (d *Discovery) describe(h *host) assignment.Host {
	described := assignment.Host{Key: h.key(), Zone: cmp.Or(h.zone, d.fleet.Node(h.home).Zone), Created: h.created, Interval: math.MaxInt64}
	for _, r := range h.results {
		if t := r.Target; t != nil {
			described.Interval = min(described.Interval, t.Interval)
			described.Large = described.Large || t.Labels.Get(targets.JobLabel) == targets.APIServer
		}
	}
	return described
}

// AssignedTo returns the node that scrapes the host with a [Wanted.Host], or [NoNode] if it is no longer assigned.
func (d *Discovery) AssignedTo(host string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if h := d.remote[host]; h != nil && h.isAssigned() {
		return h.on.name
	}
	return NoNode
}
