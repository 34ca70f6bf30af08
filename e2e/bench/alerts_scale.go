package main

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
)

// maxWarmUps limits the evaluations before the measurement. The first ones compete with the filling of caches, and all
// agents share the machine's cores.
const maxWarmUps = 10

// measureAlerts measures one aggregator that evaluates the rules, and checks its other results.
func (b *bench) measureAlerts(ctx context.Context, nodes int) error {
	return b.withCluster(ctx, b.alertsSize(nodes), func(ctx context.Context, c *cluster) error {
		aggregator, err := c.startSettled(ctx, "with-alerts", alertFlags...)
		if err != nil {
			return err
		}
		checks := checker{cluster: c, aggregator: aggregator, settled: time.Now()}
		if _, err := awaitRules(ctx, aggregator); err != nil {
			return err
		}
		if err := checks.awaitSteadyRules(ctx); err != nil {
			return err
		}
		smallErr := c.measureSmallRule(ctx, aggregator)
		c.background.Go(func() { c.churn(ctx) })
		err = c.measureEvaluation(ctx, aggregator)
		// During an evaluation, the checks would mostly measure the virtual agents.
		err = errors.Join(err, c.awaitEvaluation(ctx, aggregator, time.Now().Add(-time.Minute/2)))
		return errors.Join(smallErr, err, checks.run(ctx))
	})
}

// awaitSteadyRules waits until two evaluations in a row are complete. The router then knows the nodes of their selectors.
func (k checker) awaitSteadyRules(ctx context.Context) (err error) {
	after := k.settled
	wasComplete := false
	for range maxWarmUps {
		if err := k.cluster.awaitEvaluation(ctx, k.aggregator, after); err != nil {
			return err
		}
		after = time.Now()
		err = k.checkRules(ctx)
		if err == nil && wasComplete {
			return nil
		}
		wasComplete = err == nil
	}
	return err
}

// measureEvaluation reports an aggregator's usage in the minute that begins with its next evaluation, or until the end of
// that evaluation.
func (c *cluster) measureEvaluation(ctx context.Context, aggregator *pod) error {
	start := time.Now().Add(-ruleDelay).Truncate(time.Minute).Add(time.Minute + ruleDelay)
	if err := sleep(ctx, time.Until(start)); err != nil {
		return err
	}
	c.log.Info("measuring an evaluation", "nodes", c.nodes)
	cpuBefore := ownCPU()
	trafficBefore := c.fleet.Traffic()
	usage, err := container.Measure(func() error {
		if err := sleep(ctx, time.Minute); err != nil {
			return err
		}
		return c.awaitEvaluation(ctx, aggregator, start)
	}, aggregator.Container)
	if err != nil {
		return err
	}
	used := usage[aggregator.Container]
	simulation := ownCPU() - cpuBefore
	megabytes := float64(c.fleet.Traffic()-trafficBefore) / 1e6
	rules, err := rulesOf(ctx, aggregator)
	var longest float64
	for _, g := range rules.Data.Groups {
		longest = max(longest, g.EvaluationTime)
	}
	c.report.addTable([]string{"a minute with all rules", "aggregator, CPU s", "aggregator, MiB", "evaluation, s", "traffic, MB", "simulation, CPU s"}, [][]string{
		{fmt.Sprint(c.nodes, " nodes"), number(used.CPU.Seconds()), number(used.MiB()), number(longest), number(megabytes), number(simulation.Seconds())},
	})
	return err
}

// ownCPU returns the CPU time of this process, which runs the virtual agents and the API server.
func ownCPU() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // It fails only for invalid arguments.
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
