package main

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
)

// A store is a peer that stores samples and serves PromQL.
type store struct {
	peer peer
	pod  *pod
	url  string
	// flushPath makes new samples visible to queries. It is empty if they always are.
	flushPath string
}

// startStores starts Prometheus and VictoriaMetrics with their default settings.
func (c *cluster) startStores(ctx context.Context) ([]*store, error) {
	config := filepath.Join(c.dir, "prometheus.yml")
	if err := os.WriteFile(config, nil, 0o600); err != nil {
		return nil, err
	}
	var stores []*store
	for _, p := range []peer{prometheusServer, victoriaMetrics} {
		addr := c.newAddress()
		listen := hostPort(addr, apiPort)
		s := &store{peer: p, url: "http://" + listen}
		spec := podSpec{
			name: p.name, addr: addr, program: p.binary(),
			readiness: probe{s.url + "/-/ready", 5 * time.Second}, liveness: probe{s.url + "/-/healthy", 10 * time.Second},
		}
		if p == prometheusServer {
			spec.args = []string{"--config.file", config, "--storage.tsdb.path", c.dataDir(p.name), "--web.listen-address", listen, "--web.enable-remote-write-receiver"}
		} else {
			// By default, VictoriaMetrics hides the last 30 s.
			spec.args = []string{"-storageDataPath", c.dataDir(p.name), "-httpListenAddr", listen, "-search.latencyOffset", "0s"}
			s.flushPath = "/internal/force_flush"
		}
		if err := s.start(ctx, c, spec); err != nil {
			return nil, err
		}
		stores = append(stores, s)
	}
	return stores, nil
}

func (s *store) start(ctx context.Context, c *cluster, spec podSpec) (err error) {
	if s.pod, err = c.startPod(ctx, spec); err != nil {
		return err
	}
	return s.pod.await(ctx, spec.readiness.run)
}

// restart replaces the process, so that the memory of a bulk import is not measured.
func (s *store) restart(ctx context.Context, c *cluster) error {
	if err := s.awaitIdle(ctx); err != nil {
		return err
	}
	if err := s.pod.Stop(); err != nil {
		return err
	}
	if err := s.start(ctx, c, s.pod.podSpec); err != nil {
		return err
	}
	return s.awaitIdle(ctx)
}

// awaitIdle waits until compactions have ended.
func (s *store) awaitIdle(ctx context.Context) error {
	const period, idleMillicores = 3 * time.Second, 50
	for {
		usage, err := container.Measure(func() error { return sleep(ctx, period) }, s.pod.Container)
		if err != nil || usage[s.pod.Container].Millicores() < idleMillicores {
			return err
		}
	}
}

func (s *store) flush(ctx context.Context, client *http.Client) error {
	if s.flushPath == "" {
		return nil
	}
	_, err := send(ctx, client, http.MethodGet, s.url+s.flushPath, nil, nil)
	return err
}
