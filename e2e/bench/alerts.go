package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/e2e/bench/tenants"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
)

const (
	// advisedMemoryLimit is that of manifests/recipes/values-large.yaml, in bytes.
	advisedMemoryLimit = 2 << 30
	// advisedGC is the gcPercent of the same file.
	advisedGC = "GOGC=100"
	// ruleDelay is how long after its time an aggregator evaluates a rule.
	ruleDelay = 2 * resolution
)

// alertFlags turn on the built-in rules and those of the tenants.
var alertFlags = []string{"--alerts", "--alert-prometheus-rules"}

// alertsSize returns a cluster with everything on.
func (b *bench) alertsSize(nodes int) size {
	return size{nodes: nodes, pods: 30, copies: b.clusterCopies, tenants: true}
}

// compareAlerts measures two aggregators and two Prometheus servers. One of each evaluates the rules.
func (b *bench) compareAlerts(ctx context.Context, nodes int) error {
	return b.withCluster(ctx, b.alertsSize(nodes), func(ctx context.Context, c *cluster) error {
		// It starts first, because without a handover a second aggregator lacks some earlier states.
		on, err := c.startSettled(ctx, "with-alerts", alertFlags...)
		if err != nil {
			return err
		}
		off, err := c.startSettled(ctx, "without-alerts")
		if err != nil {
			return err
		}
		checks := checker{cluster: c, aggregator: on, settled: time.Now()}
		groups, err := awaitRules(ctx, on)
		if err != nil {
			return err
		}
		peers, err := c.startRulers(ctx, off, groups)
		if err != nil {
			return err
		}
		if err := c.awaitEvaluation(ctx, on, checks.settled); err != nil {
			return err
		}
		c.background.Go(func() { c.churn(ctx) })
		usage, err := container.Measure(func() error { return sleep(ctx, b.alertsDuration) }, containers([]*pod{off, on}, peers)...)
		if err != nil {
			return err
		}
		b.reportAlerts(nodes, []*pod{off, on}, peers, usage)
		return errors.Join(checks.checkRules(ctx), checkRules(ctx, peers[1]))
	})
}

// tenantsAggregator describes an aggregator that assigns the tenants' targets.
func (c *cluster) tenantsAggregator(name string, more ...string) (podSpec, error) {
	scrapeFlags := []string{"--scrape", "--watch-pods", "--alert-trusted-namespaces", tenants.TrustedNamespace}
	spec, err := c.aggregatorSpec(name, slices.Concat(scrapeFlags, patientFlags, more)...)
	spec.memoryLimit = int64(c.alertsMemory)
	spec.env = []string{advisedGC}
	return spec, err
}

// startSettled starts such an aggregator, and waits until it is ready and all copies are placed. Until it is ready, it
// infers the pods from samples.
func (c *cluster) startSettled(ctx context.Context, name string, more ...string) (*pod, error) {
	spec, err := c.tenantsAggregator(name, more...)
	if err != nil {
		return nil, err
	}
	aggregator, err := c.startPod(ctx, spec)
	if err != nil {
		return nil, err
	}
	if err := aggregator.await(ctx, aggregator.readiness.run); err != nil {
		return nil, err
	}
	return aggregator, c.awaitCopies(ctx, aggregator)
}

// awaitRules waits until an aggregator has loaded the rules of the tenants, and returns all its groups.
func awaitRules(ctx context.Context, aggregator *pod) (groups []promtest.Group, _ error) {
	wanted := tenants.Groups()
	err := aggregator.await(ctx, func(ctx context.Context) error {
		rules, err := rulesOf(ctx, aggregator)
		if err != nil {
			return err
		}
		groups = rules.Data.Groups
		for _, name := range wanted {
			if !slices.ContainsFunc(groups, func(g promtest.Group) bool { return g.Name == name }) {
				return fmt.Errorf("the group %s is not loaded", name)
			}
		}
		return nil
	})
	return groups, err
}

// awaitEvaluation waits for the end of an evaluation that began after a time. It fills the aggregator's caches.
func (c *cluster) awaitEvaluation(ctx context.Context, aggregator *pod, after time.Time) error {
	c.log.Info("waiting for an evaluation", "nodes", c.nodes)
	return aggregator.await(ctx, func(ctx context.Context) error {
		rules, err := rulesOf(ctx, aggregator)
		if err != nil {
			return err
		}
		for _, g := range rules.Data.Groups {
			if g.LastEvaluation.Add(ruleDelay).Before(after) {
				return fmt.Errorf("the group %s has not been evaluated", g.Name)
			}
		}
		return nil
	})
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
	body, err := p.get(ctx, "rules?exclude_alerts=true")
	if err != nil {
		return rules, err
	}
	err = json.Unmarshal(body, &rules)
	return rules, err
}

// reportAlerts adds a table for the aggregators and for Prometheus. Each pair
// has a program without rules and one with them.
func (b *bench) reportAlerts(nodes int, aggregators, peers []*pod, usage map[*container.Container]container.Usage) {
	header := []string{fmt.Sprintf("all rules, %d nodes", nodes), "aggregator", prometheusServer.name, "ratio"}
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
