package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
)

const (
	// warmUp is how long the load runs before it is measured: heaps reach their size, and the
	// gossip about new members ends.
	warmUp = 3 * resolution
	// minListed is the share of nodes and pods that each list must have. Pods that have just
	// been replaced have no metrics.
	minListed = 0.97
)

// measureMetricsAPI measures Rollcall, and optionally metrics-server, while a client lists all
// nodes and all pods once per slot.
func (b *bench) measureMetricsAPI(ctx context.Context, s size, withPeer bool) error {
	s.copies = b.clusterCopies
	return b.withCluster(ctx, s, func(ctx context.Context, c *cluster) error {
		aggregator, err := c.startAggregator(ctx, "aggregator")
		if err != nil {
			return err
		}
		agents, err := c.startAgents(ctx)
		if err != nil {
			return err
		}
		if err := c.awaitCopies(ctx, aggregator); err != nil {
			return err
		}
		servers := []*pod{aggregator}
		if withPeer {
			peer, err := c.startMetricsServer(ctx)
			if err != nil {
				return err
			}
			servers = append(servers, peer)
		}
		usage, err := c.measureLists(ctx, servers, agents, warmUp)
		if err != nil {
			return err
		}
		disk, err := diskUsage(c.dataDir(agents[0].name))
		if err != nil {
			return err
		}
		ours := rollcallUsage{nodes: s.nodes, aggregator: usage[aggregator.Container], agent: meanUsage(usage, agents)}
		b.report.addSizing(sizing{s.pods, ours, disk})
		if withPeer {
			b.report.addComparison(comparison{
				work: fmt.Sprintf("metrics.k8s.io, %d nodes", s.nodes), steady: true,
				rollcall: ours, peers: []peerUsage{{metricsServer, usage[servers[1].Container]}},
			})
		}
		return nil
	})
}

// startMetricsServer starts metrics-server with the flags and probes of its manifest.
func (c *cluster) startMetricsServer(ctx context.Context) (*pod, error) {
	const name = "metrics-server"
	addr := c.newAddress()
	url := "https://" + hostPort(addr, securePort)
	return c.startPod(ctx, podSpec{
		name: name, addr: addr, program: metricsServer.binary(),
		args: []string{
			"--kubeconfig", c.kubeconfig, "--authentication-kubeconfig", c.kubeconfig, "--authorization-kubeconfig", c.kubeconfig,
			"--bind-address", addr.String(), "--secure-port", fmt.Sprint(securePort), "--cert-dir", c.dataDir(name),
			"--kubelet-certificate-authority", c.ca.CA(), "--kubelet-preferred-address-types", "InternalIP",
			"--metric-resolution", resolution.String(),
		},
		readiness: probe{url + "/readyz", 10 * time.Second}, liveness: probe{url + "/livez", 10 * time.Second},
	})
}

// measureLists waits until the servers list everything, and measures all pods under that load
// once it has run for warmUp.
func (c *cluster) measureLists(ctx context.Context, servers, agents []*pod, warmUp time.Duration) (map[*container.Container]container.Usage, error) {
	// The client stands in for the API server, which proxies requests over one HTTP/2 connection.
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig:    &tls.Config{Certificates: []tls.Certificate{c.frontProxy}, InsecureSkipVerify: true},
		DisableCompression: true, ForceAttemptHTTP2: true,
	}}
	defer client.CloseIdleConnections()
	for _, server := range servers {
		if err := server.await(ctx, func(ctx context.Context) error { return c.listAll(ctx, client, server, true) }); err != nil {
			return nil, err
		}
	}
	load := func(d time.Duration) error {
		var g errgroup.Group
		began := time.Now()
		for _, server := range servers {
			g.Go(func() error {
				for next := resolution; next <= d; next += resolution {
					if err := c.listAll(ctx, client, server, false); err != nil {
						return err
					}
					if err := sleep(ctx, next-time.Since(began)); err != nil {
						return err
					}
				}
				return nil
			})
		}
		return g.Wait()
	}
	if err := load(warmUp); err != nil {
		return nil, err
	}
	c.log.Info("measuring metrics.k8s.io", "nodes", c.nodes, "pods", c.nodes*c.pods)
	return container.Measure(func() error { return load(c.duration) }, containers(servers, agents)...)
}

// listAll lists all nodes and all pods as JSON. If allNodes is set, no node may be missing.
func (c *cluster) listAll(ctx context.Context, client *http.Client, server *pod, allNodes bool) error {
	header := http.Header{
		"Accept":         {"application/json"},
		"X-Remote-User":  {"system:serviceaccount:kube-system:horizontal-pod-autoscaler"},
		"X-Remote-Group": {"system:serviceaccounts", "system:authenticated"},
	}
	for _, list := range []struct {
		resource string
		want     int
		exact    bool
	}{{"nodes", c.nodes, allNodes}, {"pods", c.nodes * c.pods, false}} {
		body, err := send(ctx, client, http.MethodGet, "https://"+hostPort(server.addr, securePort)+"/apis/metrics.k8s.io/v1beta1/"+list.resource, header, nil)
		if err != nil {
			return err
		}
		got := bytes.Count(body, []byte(`"window":`)) // Each item has one.
		if float64(got) < minListed*float64(list.want) || list.exact && got != list.want {
			return fmt.Errorf("%s lists %d of %d %s", server.name, got, list.want, list.resource)
		}
	}
	return nil
}

// diskUsage returns the size of the files below dir, in bytes.
func diskUsage(dir string) (int64, error) {
	var total int64
	err := filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if info, err := d.Info(); err == nil { // A compaction may have removed the file.
			total += info.Size()
		}
		return nil
	})
	return total, err
}
