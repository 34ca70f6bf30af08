package app

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/assignment"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A fleetFeed passes the nodes and their agents to the discovery, which assigns the remote targets to them.
type fleetFeed struct {
	kube    Connection
	members *membership
}

func newFleetFeed(kube Connection, members *membership) *fleetFeed {
	kube.Discovery.Await(discovery.Nodes)
	return &fleetFeed{kube: kube, members: members}
}

// run passes on each change until ctx ends, at most once a second.
func (f *fleetFeed) run(ctx context.Context) {
	for ctx.Err() == nil {
		_, rosterChanged := f.members.gossip.agents()
		var nodesChanged, placementChanged <-chan struct{}
		if f.kube.NodesChanged != nil && f.kube.Nodes != nil {
			nodesChanged = f.kube.NodesChanged()
			placementChanged = f.kube.Nodes.Changed()
		}
		isSteady := f.update()
		sleep.For(ctx, time.Second)
		if !isSteady || rosterChanged == nil {
			continue
		}
		select {
		case <-ctx.Done():
		case <-rosterChanged:
		case <-nodesChanged:
		case <-placementChanged:
		}
	}
}

// update passes on the current state. It returns false if the assignment may change with time alone.
func (f *fleetFeed) update() (isSteady bool) {
	if f.kube.Listed != nil && !f.kube.Listed() {
		return false
	}
	searching := f.members.search.err() != nil
	nodes := f.nodes()
	f.kube.Discovery.SetFleet(discovery.Fleet{Fleet: assignment.NewFleet(nodes), Searching: searching})
	mayRestart := func(n assignment.Node) bool { return time.Since(n.Stopped) < targets.RestartWithin+time.Second }
	return !searching && !slices.ContainsFunc(nodes, mayRestart)
}

func (f *fleetFeed) nodes() (all []assignment.Node) {
	var listed map[string]placement.Node
	if f.kube.Nodes != nil {
		listed = f.kube.Nodes.All()
	}
	members := f.members.gossip.snapshot()
	add := func(name string, supported bool) {
		facts := listed[name]
		n := assignment.Node{Name: name, Zone: facts.Zone, Address: facts.Address, Created: facts.Created, Leaving: facts.Leaving != "" || !supported}
		agent, presence := members.Lookup(identity.Agent, name)
		n.Agentless = !supported && presence != roster.Alive
		switch {
		case !agent.Capabilities.Has(roster.CanScrapeRemote):
		case presence == roster.Alive:
			n.Scrapes = true
		case presence == roster.Left:
			n.Stopped = agent.At
		}
		all = append(all, n)
	}
	for _, name := range f.members.expected.Nodes() {
		add(name, true)
	}
	for _, u := range f.members.expected.Unsupported() {
		add(u.Node, false)
	}
	return all
}
