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
		s, spec := &store{peer: p}, c.storeSpec(p)
		listen := hostPort(spec.addr, apiPort)
		s.url = "http://" + listen
		if p == prometheusServer {
			spec.args = append(c.prometheusFlags(spec, config), "--web.enable-remote-write-receiver")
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

// storeSpec describes a store at a new address, without its flags.
func (c *cluster) storeSpec(p peer) podSpec {
	addr := c.newAddress()
	url := "http://" + hostPort(addr, apiPort)
	return podSpec{
		name: p.name, addr: addr, program: p.binary(),
		readiness: probe{url + "/-/ready", 5 * time.Second}, liveness: probe{url + "/-/healthy", 10 * time.Second},
	}
}

// prometheusFlags returns the flags of a Prometheus with a configuration file.
func (c *cluster) prometheusFlags(spec podSpec, config string) []string {
	return []string{"--config.file", config, "--storage.tsdb.path", c.dataDir(spec.name), "--web.listen-address", hostPort(spec.addr, apiPort)}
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
