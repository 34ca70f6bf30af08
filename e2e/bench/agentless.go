package main

import (
	"context"
	"fmt"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
)

// measureAgentless measures an aggregator that reads all kubelets itself, beside metrics-server.
func (b *bench) measureAgentless(ctx context.Context) error {
	s := size{nodes: 200, pods: 30, agentless: true, copies: b.clusterCopies, podLifetime: longPodLifetime}
	return b.withCluster(ctx, s, func(ctx context.Context, c *cluster) error {
		aggregator, err := c.startAggregator(ctx, "aggregator", "--agentless", "--kubelet-certificate-authority", c.ca.CA(), "--kubelet-token-file", c.token)
		if err != nil {
			return err
		}
		peer, err := c.startMetricsServer(ctx)
		if err != nil {
			return err
		}
		load, err := c.startLists(ctx, []*pod{aggregator, peer}, max(warmUp, b.history))
		if err != nil {
			return err
		}
		usage, err := container.Measure(func() error { return load(b.duration) }, aggregator.Container, peer.Container)
		if err != nil {
			return err
		}
		b.report.addComparison(comparison{
			work: fmt.Sprintf("metrics.k8s.io, %d nodes without agents", s.nodes), steady: true,
			rollcall: rollcallUsage{aggregator: usage[aggregator.Container]}, peers: []peerUsage{{metricsServer, usage[peer.Container]}},
		})
		return nil
	})
}
