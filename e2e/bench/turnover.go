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

// measureTurnover measures the aggregator in a cluster whose pods live for days, and in one whose pods are
// replaced ten times a day. In the second, kube-state-metrics watches the same Pods and Nodes.
func (b *bench) measureTurnover(ctx context.Context) error {
	var usage [2][]container.Usage
	for i, life := range []time.Duration{0, shortLife} {
		err := b.withCluster(ctx, size{nodes: turnoverNodes, pods: 30, copies: b.clusterCopies, podLifetime: life}, func(ctx context.Context, c *cluster) (err error) {
			usage[i], err = c.measureStates(ctx, life != 0)
			return err
		})
		if err != nil {
			return err
		}
	}
	steady, busy, theirs := usage[0][0], usage[1][0], usage[1][1]
	b.report.addTable([]string{"5000 nodes", "pods live for days", "ten times a day", "ratio"}, [][]string{
		ratioRow("aggregator, MiB", steady.MiB(), busy.MiB()), ratioRow("aggregator, millicores", steady.Millicores(), busy.Millicores()),
	})
	b.report.addTable([]string{"5000 nodes, pods replaced ten times a day", stateMetrics.name, "aggregator", "ratio"}, [][]string{
		ratioRow("MiB", theirs.MiB(), busy.MiB()), ratioRow("millicores", theirs.Millicores(), busy.Millicores()),
	})
	return nil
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

// measureStates returns the usage of the aggregator, and optionally that of kube-state-metrics.
func (c *cluster) measureStates(ctx context.Context, withPeer bool) ([]container.Usage, error) {
	aggregator, err := c.startAggregator(ctx, "aggregator", "--request-timeout", stateInterval.String())
	if err != nil {
		return nil, err
	}
	// Until Pods are listed, kube_pod_info is inferred from samples.
	if err := aggregator.await(ctx, aggregator.readiness.run); err != nil {
		return nil, err
	}
	least := int(minListed * float64(c.nodes*c.pods))
	readers := []stateReader{{
		aggregator, "http://" + hostPort(aggregator.addr, apiPort) + "/api/v1/query?query=" + url.QueryEscape(fmt.Sprint("count(kube_pod_info) > ", least)),
		func(body []byte) bool { return bytes.Contains(body, []byte(`"value"`)) },
	}}
	if withPeer {
		peer, err := c.startStateMetrics(ctx)
		if err != nil {
			return nil, err
		}
		readers = append(readers, stateReader{peer, "http://" + hostPort(peer.addr, apiPort) + "/metrics", func(body []byte) bool {
			return bytes.Count(body, []byte("\nkube_pod_info{")) > least
		}})
	}
	var measured []*container.Container
	for _, r := range readers {
		if err := r.await(ctx, r.read); err != nil {
			return nil, err
		}
		measured = append(measured, r.Container)
	}
	if err := c.awaitCopies(ctx, aggregator); err != nil {
		return nil, err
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
		return nil, err
	}
	usage, err := container.Measure(func() error { return load(c.duration) }, measured...)
	var all []container.Usage
	for _, m := range measured {
		all = append(all, usage[m])
	}
	return all, err
}

// startStateMetrics starts kube-state-metrics for Pods and Nodes, the kinds that the API server has.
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
