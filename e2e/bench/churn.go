package main

import (
	"context"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/bench/tenants"
)

const (
	// churnInterval is the time between a node's departure and the next arrival, and the reverse.
	churnInterval = time.Minute
	// churnReserve is the number of nodes that can join. They last for two hours.
	churnReserve = 60
	// firstLeaver is the index of the first node that leaves. The seeds of gossip and the nodes of the small rule stay.
	firstLeaver = tenants.SmallRuleNodes
)

// churn removes an old node and adds a new one in turn, until ctx is done or the reserve is used up.
func (c *cluster) churn(ctx context.Context) {
	tick := time.NewTicker(churnInterval)
	defer tick.Stop()
	for step := range 2 * churnReserve {
		var err error
		if step%2 == 0 {
			err = c.removeNode(ctx, firstLeaver+step/2)
		} else {
			err = c.addNode(ctx, c.nodes+step/2)
		}
		if err != nil {
			c.log.Error("node not replaced", "error", err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (c *cluster) removeNode(ctx context.Context, i int) error {
	c.log.Info("removing a node", "node", fmt.Sprint("node-", i+1))
	c.departures.Add(1)
	c.apiServer.RemoveNode(i)
	return c.fleet.Remove(ctx, i)
}

func (c *cluster) addNode(ctx context.Context, i int) error {
	c.log.Info("adding a node", "node", fmt.Sprint("node-", i+1))
	created, err := c.fleet.Add(ctx, i)
	if err != nil {
		return err
	}
	c.apiServer.AddNode(i, created)
	return nil
}

// departedNodes returns the names of the nodes that churn has removed.
func (c *cluster) departedNodes() []string {
	return c.fleet.Nodes()[firstLeaver:][:c.departures.Load()]
}
