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

// alertsSize returns a cluster that has the series of the built-in alerts.
func (b *bench) alertsSize(nodes int) size {
	return size{nodes: nodes, pods: 30, copies: b.clusterCopies, virtualSources: true}
}

// compareAlerts measures two aggregators and two Prometheus servers. One of each evaluates the built-in alerts.
func (b *bench) compareAlerts(ctx context.Context, nodes int) error {
	return b.withCluster(ctx, b.alertsSize(nodes), func(ctx context.Context, c *cluster) error {
		off, err := c.startAggregator(ctx, "without-alerts", patientFlags...)
		if err != nil {
			return err
		}
		on, rules, err := c.startAlerting(ctx)
		if err != nil {
			return err
		}
		if err := c.awaitSettled(ctx, off); err != nil {
			return err
		}
		peers, err := c.startRulers(ctx, off, rules.Data.Groups)
		if err != nil {
			return err
		}
		usage, err := c.measureRules(ctx, off, on, peers[0], peers[1])
		if err != nil {
			return err
		}
		b.reportAlerts(nodes, []*pod{off, on}, peers, usage)
		return errors.Join(checkRules(ctx, on), checkRules(ctx, peers[1]))
	})
}

// measureAlerts measures one aggregator that evaluates the built-in alerts.
func (b *bench) measureAlerts(ctx context.Context, nodes int) error {
	return b.withCluster(ctx, b.alertsSize(nodes), func(ctx context.Context, c *cluster) error {
		aggregator, _, err := c.startAlerting(ctx)
		if err != nil {
			return err
		}
		usage, err := c.measureRules(ctx, aggregator)
		if err != nil {
			return err
		}
		used := usage[aggregator.Container]
		b.report.addTable([]string{fmt.Sprintf("built-in alerts, %d nodes", nodes), "aggregator"}, [][]string{
			{"CPU with rules, millicores", number(used.Millicores())},
			{"memory with rules, MiB", number(used.MiB())},
		})
		return checkRules(ctx, aggregator)
	})
}

// startAlerting starts an aggregator with the built-in alerts, and waits until it has loaded them.
func (c *cluster) startAlerting(ctx context.Context) (_ *pod, rules promtest.Rules, _ error) {
	aggregator, err := c.startAggregator(ctx, "with-alerts", append([]string{"--alerts"}, patientFlags...)...)
	if err != nil {
		return nil, rules, err
	}
	if err := c.awaitSettled(ctx, aggregator); err != nil {
		return nil, rules, err
	}
	err = aggregator.await(ctx, func(ctx context.Context) (err error) {
		rules, err = rulesOf(ctx, aggregator)
		if err == nil && len(rules.Data.Groups) == 0 {
			return errors.New("there are no rules")
		}
		return err
	})
	return aggregator, rules, err
}

// awaitSettled waits until an aggregator is ready, and all copies are placed. Until it is ready, it infers the
// pods from samples.
func (c *cluster) awaitSettled(ctx context.Context, aggregator *pod) error {
	if err := aggregator.await(ctx, aggregator.readiness.run); err != nil {
		return err
	}
	return c.awaitCopies(ctx, aggregator)
}

// measureRules measures the pods for alertsDuration, after a minute for warming up.
func (c *cluster) measureRules(ctx context.Context, pods ...*pod) (map[*container.Container]container.Usage, error) {
	if err := sleep(ctx, time.Minute); err != nil {
		return nil, err
	}
	c.log.Info("measuring alerts", "nodes", c.nodes)
	return container.Measure(func() error { return sleep(ctx, alertsDuration) }, containers(pods)...)
}

// checkRules returns an error unless the last evaluation of each rule has succeeded.
func checkRules(ctx context.Context, p *pod) error {
	rules, err := rulesOf(ctx, p)
	if err == nil {
		err = rules.Healthy()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", p.name, err)
	}
	return nil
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

// reportAlerts adds a table for the aggregators and for Prometheus. Each pair
// has a program without rules and one with them.
func (b *bench) reportAlerts(nodes int, aggregators, peers []*pod, usage map[*container.Container]container.Usage) {
	header := []string{fmt.Sprintf("built-in alerts, %d nodes", nodes), "aggregator", prometheusServer.name, "ratio"}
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
		ours, theirs := of(aggregators), of(peers)
		rows = append(rows, []string{measure.name, number(ours), number(theirs), fmt.Sprintf("%.2f", ours/theirs)})
	}
	b.report.addTable(header, rows)
}
