package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// warmUp is how long the load runs before it is measured: heaps reach their size, and the
	// gossip about new members ends.
	warmUp = 3 * resolution
	// minListed is the share of nodes and pods that each list must have. Pods that have just
	// been replaced have no metrics.
	minListed = 0.97
)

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

// newProxyClient returns a stand-in for the API server, which proxies requests over one HTTP/2 connection.
func (c *cluster) newProxyClient() *http.Client {
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig:    &tls.Config{Certificates: []tls.Certificate{c.frontProxy}, InsecureSkipVerify: true},
		DisableCompression: true, ForceAttemptHTTP2: true,
	}}
	c.closers = append(c.closers, func() error {
		client.CloseIdleConnections()
		return nil
	})
	return client
}

// startLists waits until the servers list everything, and lists it once per slot for warmUp. It returns
// a function that continues this load for a time.
func (c *cluster) startLists(ctx context.Context, servers []*pod, warmUp time.Duration) (load func(time.Duration) error, _ error) {
	client := c.newProxyClient()
	for _, server := range servers {
		if err := server.await(ctx, func(ctx context.Context) error { return c.listAll(ctx, client, server, c.nodes) }); err != nil {
			return nil, err
		}
	}
	load = func(d time.Duration) error {
		var g errgroup.Group
		began := time.Now()
		for _, server := range servers {
			g.Go(func() error {
				for next := resolution; next <= d; next += resolution {
					if err := c.listAll(ctx, client, server, 0); err != nil {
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
	return load, load(warmUp)
}

// listAll lists all nodes and all pods as JSON. Besides the share minListed, it requires minNodes nodes.
func (c *cluster) listAll(ctx context.Context, client *http.Client, server *pod, minNodes int) error {
	header := autoscalerHeader()
	for _, list := range []struct {
		resource string
		want     int
		least    int
	}{{"nodes", c.nodes, minNodes}, {"pods", c.nodes * c.pods, 0}} {
		body, err := send(ctx, client, http.MethodGet, server.listURL(list.resource), header, nil)
		if err != nil {
			return err
		}
		got := bytes.Count(body, []byte(`"window":`)) // Each item has one.
		if got < int(minListed*float64(list.want)) || got < list.least {
			return fmt.Errorf("%s lists %d of %d %s", server.name, got, list.want, list.resource)
		}
	}
	return nil
}

// listURL returns the address of a server's list of nodes or pods in metrics.k8s.io.
func (p *pod) listURL(resource string) string {
	return "https://" + hostPort(p.addr, securePort) + "/apis/metrics.k8s.io/v1beta1/" + resource
}

// autoscalerHeader returns that of a request which the API server forwards for the controller of autoscalers.
func autoscalerHeader() http.Header {
	return http.Header{
		"Accept":         {"application/json"},
		"X-Remote-User":  {"system:serviceaccount:kube-system:horizontal-pod-autoscaler"},
		"X-Remote-Group": {"system:serviceaccounts", "system:authenticated"},
	}
}
