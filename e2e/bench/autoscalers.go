package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/e2e/bench/tenants"
)

const (
	autoscalers = 500
	// The defaults of kube-controller-manager.
	autoscalerWorkers, autoscalerPeriod = 5, 15 * time.Second
)

// measureAutoscalers compares two aggregators with all rules, one of which also serves the autoscalers.
func (b *bench) measureAutoscalers(ctx context.Context) error {
	return b.withCluster(ctx, b.alertsSize(b.alertsNodes), func(ctx context.Context, c *cluster) error {
		flags := append([]string{"--custom-metrics"}, alertFlags...)
		polled, err := c.startSettled(ctx, "with-autoscalers", flags...)
		if err != nil {
			return err
		}
		other, err := c.startSettled(ctx, "without-autoscalers", flags...)
		if err != nil {
			return err
		}
		if err := c.awaitEvaluation(ctx, other, time.Now()); err != nil {
			return err
		}
		client := c.newProxyClient()
		// The first requests after a start go to all nodes.
		if err := pollAutoscalers(ctx, client, polled, autoscalerPeriod); err != nil {
			return err
		}
		c.log.Info("measuring the autoscalers", "nodes", c.nodes)
		load := func() error { return pollAutoscalers(ctx, client, polled, b.alertsDuration) }
		usage, err := container.Measure(load, polled.Container, other.Container)
		if err != nil {
			return err
		}
		with, without := usage[polled.Container], usage[other.Container]
		row := func(name string, with, without float64) []string {
			return []string{name, number(with), number(without), fmt.Sprintf("%.2f", with/without)}
		}
		c.report.addTable([]string{fmt.Sprintf("%d autoscalers, %d nodes", autoscalers, c.nodes), "with", "without", "ratio"}, [][]string{
			row("CPU, millicores", with.Millicores(), without.Millicores()),
			row("memory, MiB", with.MiB(), without.MiB()),
		})
		return nil
	})
}

// pollAutoscalers sends their requests for some time, at even distances. Each response must have most pods.
func pollAutoscalers(ctx context.Context, client *http.Client, aggregator *pod, d time.Duration) error {
	const distance = autoscalerPeriod / autoscalers
	api := "https://" + hostPort(aggregator.addr, securePort) + "/apis/custom.metrics.k8s.io/v1beta2"
	workers, ctx := errgroup.WithContext(ctx)
	workers.SetLimit(autoscalerWorkers)
	began := time.Now()
	for i := range int(d / distance) {
		workers.Go(func() error {
			if err := sleep(ctx, time.Duration(i)*distance-time.Since(began)); err != nil {
				return err
			}
			path := tenants.AutoscalerPath(i % autoscalers)
			body, err := send(ctx, client, http.MethodGet, api+path, autoscalerHeader(), nil)
			if err == nil && bytes.Count(body, []byte(`"describedObject":`)) <= tenants.SmallRuleNodes/2 {
				err = fmt.Errorf("%s lacks most pods: %s", path, body)
			}
			return err
		})
	}
	return workers.Wait()
}
