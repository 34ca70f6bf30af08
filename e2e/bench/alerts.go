package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
)

// alertsDuration is the longest interval of the built-in rules, so that each is measured.
const alertsDuration = 5 * time.Minute

// measureAlerts measures an aggregator that evaluates the built-in alerts, and one that does not. With
// the peer, it also measures a Prometheus that evaluates them, and one that only holds their series.
func (b *bench) measureAlerts(ctx context.Context, nodes int, withPeer bool) error {
	return b.withCluster(ctx, size{nodes: nodes, pods: 30, copies: b.clusterCopies, everything: true}, func(ctx context.Context, c *cluster) error {
		// Simulated agents share this machine's cores. With hundreds at work, each would exceed its time limit for a query.
		flags := append([]string{"--in-flight", "16"}, patientFlags...)
		off, err := c.startAggregator(ctx, "without-alerts", flags...)
		if err != nil {
			return err
		}
		on, err := c.startAggregator(ctx, "with-alerts", append(flags, "--alerts")...)
		if err != nil {
			return err
		}
		for _, aggregator := range []*pod{off, on} {
			// Until it is ready, an aggregator infers the pods from samples.
			if err := errors.Join(aggregator.await(ctx, aggregator.readiness.run), c.awaitCopies(ctx, aggregator)); err != nil {
				return err
			}
		}
		var rules promtest.Rules
		if err := on.await(ctx, func(ctx context.Context) (err error) {
			if rules, err = rulesOf(ctx, on); err == nil && len(rules.Data.Groups) == 0 {
				err = rules.Healthy()
			}
			return err
		}); err != nil {
			return err
		}
		pairs := [][]*pod{{off, on}}
		if withPeer {
			peers, err := c.startRulers(ctx, off, rules.Data.Groups)
			if err != nil {
				return err
			}
			pairs = append(pairs, peers)
		}
		if err := sleep(ctx, time.Minute); err != nil {
			return err
		}

		c.log.Info("measuring alerts", "nodes", nodes)
		usage, err := container.Measure(func() error { return sleep(ctx, alertsDuration) }, containers(pairs...)...)
		if err != nil {
			return err
		}
		b.reportAlerts(nodes, pairs, usage)
		for _, pair := range pairs {
			if rules, err = rulesOf(ctx, pair[1]); err == nil {
				err = rules.Healthy()
			}
			if err != nil {
				return fmt.Errorf("%s: %w", pair[1].name, err)
			}
		}
		return nil
	})
}

// rulesOf returns the rules of an aggregator or of Prometheus.
func rulesOf(ctx context.Context, p *pod) (rules promtest.Rules, _ error) {
	body, err := send(ctx, &http.Client{}, http.MethodGet, "http://"+hostPort(p.addr, apiPort)+"/api/v1/rules", nil, nil)
	if err != nil {
		return rules, err
	}
	err = json.Unmarshal(body, &rules)
	return rules, err
}

// reportAlerts adds a table for the aggregators and, if there is a second pair, for Prometheus. Each pair
// has a program without rules and one with them.
func (b *bench) reportAlerts(nodes int, pairs [][]*pod, usage map[*container.Container]container.Usage) {
	header := []string{fmt.Sprintf("built-in alerts, %d nodes", nodes), "aggregator"}
	if len(pairs) > 1 {
		header = append(header, prometheusServer.name, "ratio")
	}
	var rows [][]string
	for _, measure := range []struct {
		name string
		of   func(off, on container.Usage) float64
	}{
		{"CPU with rules, millicores", func(_, on container.Usage) float64 { return on.Millicores() }},
		{"CPU without rules, millicores", func(off, _ container.Usage) float64 { return off.Millicores() }},
		{"CPU of the rules, millicores", func(off, on container.Usage) float64 { return on.Millicores() - off.Millicores() }},
		{"memory with rules, MiB", func(_, on container.Usage) float64 { return on.MiB() }},
		{"memory without rules, MiB", func(off, _ container.Usage) float64 { return off.MiB() }},
	} {
		of := func(pair []*pod) float64 { return measure.of(usage[pair[0].Container], usage[pair[1].Container]) }
		row := []string{measure.name, number(of(pairs[0]))}
		if len(pairs) > 1 {
			row = append(row, number(of(pairs[1])), fmt.Sprintf("%.2f", of(pairs[0])/of(pairs[1])))
		}
		rows = append(rows, row)
	}
	b.report.addTable(header, rows)
}
