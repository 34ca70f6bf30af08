package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
)

// manifestCopies is the value of --copies in the manifests.
const manifestCopies = 2

// A side is one of two clusters that are measured together. All of its agents are real.
type side struct {
	*cluster
	aggregator *pod
	agents     []*pod
}

// withSides starts two clusters at the same time, and calls use once all of their copies are
// complete.
func (b *bench) withSides(ctx context.Context, sizes [2]size, use func(context.Context, [2]*side) error) error {
	return b.withCluster(ctx, sizes[0], func(ctx context.Context, first *cluster) error {
		return b.withCluster(ctx, sizes[1], func(ctx context.Context, second *cluster) error {
			sides := [2]*side{{cluster: first}, {cluster: second}}
			if err := onBoth(sides, func(_ int, s *side) error { return s.prepare(ctx) }); err != nil {
				return err
			}
			return use(ctx, sides)
		})
	})
}

// onBoth calls f for both sides at the same time.
func onBoth(sides [2]*side, f func(int, *side) error) error {
	var g errgroup.Group
	for i, s := range sides {
		g.Go(func() error { return f(i, s) })
	}
	return g.Wait()
}

func (s *side) prepare(ctx context.Context) (err error) {
	if s.aggregator, err = s.startAggregator(ctx, "aggregator", patientFlags...); err != nil {
		return err
	}
	if s.agents, err = s.startAgents(ctx); err != nil {
		return err
	}
	return s.awaitCopies(ctx, s.aggregator)
}

// awaitCopies waits until each node, living or departed, has all of its copies.
func (c *cluster) awaitCopies(ctx context.Context, aggregator *pod) error {
	if c.copies == 0 {
		return nil
	}
	c.log.Info("waiting for copies", "nodes", c.nodes)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	return aggregator.await(ctx, func(ctx context.Context) error {
		body, err := send(ctx, client, http.MethodGet, "http://"+hostPort(aggregator.addr, debugPort)+"/debug/copies?format=json", nil, nil)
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
	})
}

// measureCopies compares agents with and without copies, under the load of the sizing table.
// In any cluster, an agent holds as many copies on average as each node has. So three nodes suffice.
func (b *bench) measureCopies(ctx context.Context) error {
	off := size{nodes: manifestCopies + 1, pods: 30, realAgents: manifestCopies + 1, lifetime: retention, historyEnd: time.Now().Truncate(resolution)}
	on := off
	on.copies = manifestCopies
	return b.withSides(ctx, [2]size{off, on}, func(ctx context.Context, sides [2]*side) error {
		var agent [2]container.Usage
		var disk [2]float64 // MiB
		err := onBoth(sides, func(i int, s *side) error {
			usage, err := s.measureLists(ctx, []*pod{s.aggregator}, s.agents, warmUp)
			if err != nil {
				return err
			}
			agent[i] = meanUsage(usage, s.agents)
			for _, a := range s.agents {
				bytes, err := diskUsage(s.dataDir(a.name))
				if err != nil {
					return err
				}
				disk[i] += float64(bytes) / (1 << 20) / float64(len(s.agents))
			}
			return nil
		})
		if err != nil {
			return err
		}
		b.report.addTable([]string{"agent", "without copies", "with 2 copies", "ratio"}, [][]string{
			ratioRow("CPU, millicores", agent[0].Millicores(), agent[1].Millicores()),
			ratioRow("memory, MiB", agent[0].MiB(), agent[1].MiB()),
			ratioRow("disk, MiB", disk[0], disk[1]),
		})
		return nil
	})
}

// generations returns how many nodes have succeeded each other in one place during the last day.
func (s size) generations() int { return int(retention / cmp.Or(s.lifetime, retention)) }
