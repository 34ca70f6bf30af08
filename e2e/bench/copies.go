package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
)

// smallNodes is the size of a cluster whose agents are all real. In any cluster, an agent holds as many
// copies on average as each node has. So three nodes suffice.
const smallNodes = manifestCopies + 1

// awaitCopies waits until each node, living or departed, has all of its copies.
func (c *cluster) awaitCopies(ctx context.Context, aggregator *pod) error {
	if c.copies == 0 {
		return nil
	}
	c.log.Info("waiting for copies", "nodes", c.nodes)
	return aggregator.await(ctx, func(ctx context.Context) error { return c.checkCopies(ctx, aggregator.addr) })
}

// checkCopies returns an error unless the aggregator at an address reports all copies as complete.
func (c *cluster) checkCopies(ctx context.Context, aggregator netip.Addr) error {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	body, err := send(ctx, client, http.MethodGet, "http://"+hostPort(aggregator, debugPort)+"/debug/copies?format=json", nil, nil)
	if err != nil {
		return err
	}
	var s placement.Status
	if err := json.Unmarshal(body, &s); err != nil {
		return err
	}
	if s.Living+s.Departed != c.nodes*c.generations() || s.Short > 0 || s.Making > 0 {
		return fmt.Errorf("the copies are not complete: %.1000s", body)
	}
	return nil
}

// A smallUsage is the usage of a small cluster during a block.
type smallUsage struct {
	sizing
	traffic float64 // MB a day for each node
}

// measureCopies measures small clusters with and without copies, at the same time.
func (b *bench) measureCopies(ctx context.Context) error {
	var without, with, full smallUsage
	var g errgroup.Group
	g.Go(func() (err error) {
		without, err = b.measureSmall(ctx, size{pods: 30}, false)
		return err
	})
	g.Go(func() (err error) {
		with, err = b.measureSmall(ctx, size{pods: 30, copies: b.clusterCopies}, true)
		return err
	})
	g.Go(func() (err error) {
		full, err = b.measureSmall(ctx, size{pods: 110, copies: b.clusterCopies}, false)
		return err
	})
	if err := g.Wait(); err != nil {
		return err
	}
	b.report.addSizing(with.sizing)
	b.report.addSizing(full.sizing)
	row := func(name string, of func(smallUsage) float64) []string {
		return append(ratioRow(name, of(without), of(with)), number(of(full)))
	}
	var rows [][]string
	for _, q := range []quantity{millicores, memory, writes} {
		rows = append(rows, row(q.name, func(u smallUsage) float64 { return q.of(u.agent) }))
	}
	rows = append(rows,
		row("traffic between members, MB a day per node", func(u smallUsage) float64 { return u.traffic }),
		row("disk, MiB", func(u smallUsage) float64 { return u.disk }),
	)
	b.report.addTable([]string{"agent", "30 pods, no copies", "30 pods, with copies", "ratio", "110 pods, with copies"}, rows)
	return nil
}

// measureSmall measures a cluster of smallNodes, with the pods and copies of s.
func (b *bench) measureSmall(ctx context.Context, s size, withPeer bool) (usage smallUsage, err error) {
	s.nodes, s.realAgents = smallNodes, smallNodes
	s.podLifetime = longPodLifetime
	s.lifetime, s.historyEnd = retention, time.Now().Truncate(resolution)
	err = b.withCluster(ctx, s, func(ctx context.Context, c *cluster) error {
		aggregator, err := c.startAggregators(ctx)
		if err != nil {
			return err
		}
		l, err := c.startListed(ctx, aggregator, withPeer)
		if err != nil {
			return err
		}
		traffic, err := c.measureTraffic(func() (err error) {
			usage.sizing, err = l.measure(b.blockDuration)
			return err
		})
		usage.traffic = traffic / smallNodes
		return err
	})
	return usage, err
}

// generations returns how many nodes have succeeded each other in one place during the last day.
func (s size) generations() int { return int(retention / cmp.Or(s.lifetime, retention)) }
