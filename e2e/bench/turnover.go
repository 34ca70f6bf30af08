package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
)

const (
	turnoverNodes = 5000
	// shortLife replaces each pod 10.7 times a day.
	shortLife = 135 * time.Minute
	// stateInterval is how often the states are read: the scrape interval in kube-prometheus.
	stateInterval = 30 * time.Second
)

// measureTurnover measures the aggregator and kube-state-metrics while pods are replaced ten times a day.
func (b *bench) measureTurnover(ctx context.Context) error {
	s := size{nodes: turnoverNodes, pods: 30, copies: b.clusterCopies, podLifetime: shortLife}
	return b.withCluster(ctx, s, func(ctx context.Context, c *cluster) error {
		ours, theirs, err := c.measureStates(ctx)
		if err != nil {
			return err
		}
		var rows [][]string
		for _, q := range []quantity{millicores, memory} {
			rows = append(rows, ratioRow(q.name, q.of(theirs), q.of(ours)))
		}
		b.report.addTable([]string{"5000 nodes, pods replaced ten times a day", stateMetrics.name, "aggregator", "ratio"}, rows)
		return nil
	})
}

// A stateReader is a program and the request by which its states are read.
type stateReader struct {
	*pod
	url   string
	check func(body []byte) bool
}

func (r stateReader) read(ctx context.Context) error {
	body, err := send(ctx, &http.Client{}, http.MethodGet, r.url, http.Header{"Accept-Encoding": {"identity"}}, nil)
	if err == nil && !r.check(body) {
		err = fmt.Errorf("%s does not report all pods: %.300s", r.name, body)
	}
	return err
}

// measureStates returns the usage of the aggregator, and that of kube-state-metrics.
func (c *cluster) measureStates(ctx context.Context) (ours, theirs container.Usage, _ error) {
	aggregator, err := c.startAggregator(ctx, "aggregator", "--request-timeout", stateInterval.String())
	if err != nil {
		return ours, theirs, err
	}
	// Until Pods are listed, kube_pod_info is inferred from samples.
	if err := aggregator.await(ctx, aggregator.readiness.run); err != nil {
		return ours, theirs, err
	}
	peer, err := c.startStateMetrics(ctx)
	if err != nil {
		return ours, theirs, err
	}
	least := int(minListed * float64(c.nodes*c.pods))
	readers := []stateReader{{
		aggregator, "http://" + hostPort(aggregator.addr, apiPort) + "/api/v1/query?query=" + url.QueryEscape(fmt.Sprint("count(kube_pod_info) > ", least)),
		func(body []byte) bool { return bytes.Contains(body, []byte(`"value"`)) },
	}, {
		peer, "http://" + hostPort(peer.addr, apiPort) + "/metrics",
		func(body []byte) bool { return bytes.Count(body, []byte("\nkube_pod_info{")) > least },
	}}
	for _, r := range readers {
		if err := r.await(ctx, r.read); err != nil {
			return ours, theirs, err
		}
	}
	if err := c.awaitCopies(ctx, aggregator); err != nil {
		return ours, theirs, err
	}
	load := func(d time.Duration) error {
		var g errgroup.Group
		began := time.Now()
		for _, r := range readers {
			g.Go(func() (err error) {
				for next := stateInterval; next <= max(d, stateInterval) && err == nil; next += stateInterval {
					if err = r.read(ctx); err == nil {
						err = sleep(ctx, next-time.Since(began))
					}
				}
				return err
			})
		}
		return g.Wait()
	}
	if err := load(2 * stateInterval); err != nil {
		return ours, theirs, err
	}
	usage, err := container.Measure(func() error { return load(c.duration) }, aggregator.Container, peer.Container)
	return usage[aggregator.Container], usage[peer.Container], err
}

// startStateMetrics starts kube-state-metrics for Pods and Nodes.
func (c *cluster) startStateMetrics(ctx context.Context) (*pod, error) {
	addr := c.newAddress()
	return c.startPod(ctx, podSpec{
		name: stateMetrics.name, addr: addr, program: stateMetrics.binary(),
		args: []string{
			"--kubeconfig", c.kubeconfig, "--resources", "pods,nodes", "--host", addr.String(), "--port", fmt.Sprint(apiPort),
			"--telemetry-host", addr.String(), "--telemetry-port", fmt.Sprint(metricsPort),
		},
		readiness: probe{"http://" + hostPort(addr, metricsPort) + "/readyz", 10 * time.Second},
		liveness:  probe{"http://" + hostPort(addr, apiPort) + "/healthz", 10 * time.Second},
	})
}
