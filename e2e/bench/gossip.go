package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/e2e/harness/crowd"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

// The phases of an agent's first four minutes. The join ends before the first exchange of rosters is due.
const (
	joinPhase     = 20 * time.Second
	settlingPhase = 100 * time.Second
	quietPhase    = 2 * time.Minute
)

// A gossipCost is what an agent uses in its first minutes. Its traffic includes both directions.
type gossipCost struct {
	members               int
	join, settling, quiet traffic
	cpu                   time.Duration // of all phases, with the start of the process
	quietUsage            container.Usage
}

// sentPerDay returns the MB that an agent sends while no member changes. Exchanges are too rare to wait for, so
// they follow from this version's schedule. In each interval, an agent starts one and responds to one, and each
// time sends the roster that its join has received.
func (g *gossipCost) sentPerDay() float64 {
	probes := perDay(g.quiet.udp/2, quietPhase)
	exchanges := perDay(2*g.join.tcp, roster.DefaultTiming().AgentPushPull(g.members))
	return probes + exchanges
}

// measureGossip measures a new agent in a small and in a large fleet, side by side.
func (b *bench) measureGossip(ctx context.Context) error {
	small := &gossipCost{members: 100}
	large := &gossipCost{members: 5000}
	group, ctx := errgroup.WithContext(ctx)
	for _, cost := range []*gossipCost{small, large} {
		group.Go(func() error { return b.withCluster(ctx, size{nodes: 1, pods: 30, realAgents: 1}, cost.measure) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	row := func(name string, value func(*gossipCost) float64) []string {
		return ratioRow(name, value(small), value(large))
	}
	b.report.addTable([]string{"a new agent", "among 100", "among 5000", "ratio"}, [][]string{
		row("CPU in the first 4 minutes, ms", func(g *gossipCost) float64 { return 1000 * g.cpu.Seconds() }),
		row("CPU in the last 2 of them, millicores", func(g *gossipCost) float64 { return g.quietUsage.Millicores() }),
		row("gossip sent and received in the first 4 minutes, MB", func(g *gossipCost) float64 {
			return float64(g.join.total()+g.settling.total()+g.quiet.total()) / 1e6
		}),
		row("one roster, kB", func(g *gossipCost) float64 { return float64(g.join.tcp) / 1e3 }),
		row("gossip sent later, MB a day", (*gossipCost).sentPerDay),
	})
	return nil
}

// measure starts an agent whose fleet only gossips, so that all traffic is the agent's.
func (g *gossipCost) measure(ctx context.Context, c *cluster) error {
	crowdPort, err := c.startCrowd(ctx, g.members)
	if err != nil {
		return err
	}
	spec, err := c.agentSpec(0, c.agentSources)
	if err != nil {
		return err
	}
	ports := []uint16{gossipPort, crowdPort}
	var agent *pod
	g.join, err = c.countTraffic(ports, func() (err error) {
		end := time.Now().Add(joinPhase)
		agent, err = c.startPod(ctx, spec)
		if err != nil {
			return err
		}
		return sleep(ctx, time.Until(end))
	})
	if err != nil {
		return err
	}
	g.settling, err = c.countTraffic(ports, func() error { return sleep(ctx, settlingPhase) })
	if err != nil {
		return err
	}
	g.quiet, err = c.countTraffic(ports, func() error {
		usage, err := container.Measure(func() error { return sleep(ctx, quietPhase) }, agent.Container)
		g.quietUsage = usage[agent.Container]
		return err
	})
	if err != nil {
		return err
	}
	g.cpu, err = agent.CPU()
	return err
}

// startCrowd simulates the gossip of an aggregator and of agents, and returns their port.
func (c *cluster) startCrowd(ctx context.Context, members int) (uint16, error) {
	keys, err := identity.GossipKeys(c.gossipKey)
	if err != nil {
		return 0, err
	}
	who := make([]crowd.Member, members)
	for i := range who {
		// The roster's size depends on the names, so they are as long as those of EKS.
		name := fmt.Sprintf("ip-10-0-%d-%d.eu-west-1.compute.internal", i/256, i%256)
		who[i] = crowd.Member{Peer: identity.Peer{Role: identity.Agent, Name: name}, Addr: c.nodeAddress(c.nodes + i), PeerPort: peerPort, Start: time.Now()}
	}
	who[0].Peer.Role = identity.Aggregator
	others, err := crowd.Start(ctx, crowd.Config{Who: who, Label: gossipLabel, Key: keys[0]})
	if err != nil {
		return 0, err
	}
	c.closers = append(c.closers, others.Close)
	c.seeds = []string{others.Seed()}
	return others.Addr(0).Port(), nil
}
