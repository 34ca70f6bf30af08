package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// startTimeout ends the wait for a program that never becomes ready.
const startTimeout = 8 * time.Minute

// A podSpec describes a measured program.
type podSpec struct {
	name                string
	addr                netip.Addr
	program             string
	args, env           []string
	memoryLimit         int64 // bytes; zero means none
	readiness, liveness probe
}

// A probe is a request that the kubelet repeats. Probes are much of the work of an idle program.
type probe struct {
	url    string // If its path is [obs.HealthPath], the probe uses gRPC.
	period time.Duration
}

// A pod is a measured program in its container.
type pod struct {
	podSpec
	*container.Container
}

// dataDir returns the directory for a pod's data, which survives a restart of the pod.
func (c *cluster) dataDir(pod string) string { return filepath.Join(c.dir, pod, "data") }

// startPod starts a program and its probes. Both run until the cluster is closed.
func (c *cluster) startPod(ctx context.Context, spec podSpec) (*pod, error) {
	started, err := container.Start(container.Config{Dir: filepath.Join(c.dir, spec.name), Program: spec.program, Args: spec.args, Env: spec.env, MemoryLimit: spec.memoryLimit})
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", spec.name, err)
	}
	c.closers = append(c.closers, started.Kill) // A stopping agent would wait for new copies.
	for _, p := range []probe{spec.readiness, spec.liveness} {
		c.background.Go(func() {
			for sleep(ctx, p.period) == nil && started.Err() == nil {
				_ = p.run(ctx) // The measurement checks the results that matter.
			}
		})
	}
	return &pod{spec, started}, nil
}

// run sends the request over a new connection, without verifying the server, as the kubelet does.
func (p probe) run(ctx context.Context) error {
	if strings.HasSuffix(p.url, obs.HealthPath) {
		return p.runGRPC(ctx)
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	_, err := send(ctx, client, http.MethodGet, p.url, nil, nil)
	return err
}

func (p probe) runGRPC(ctx context.Context) error {
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, Protocols: &protocols}}
	emptyMessage := bytes.NewReader(make([]byte, 5))
	body, err := send(ctx, client, http.MethodPost, p.url, http.Header{"Content-Type": {"application/grpc"}}, emptyMessage)
	if err == nil && len(body) == 0 { // A failure has only trailers.
		return fmt.Errorf("%s is not serving", p.url)
	}
	return err
}

// await calls try once a second until it succeeds. It gives up if the pod exits.
func (p *pod) await(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		if stop := errors.Join(p.Err(), sleep(ctx, time.Second)); stop != nil {
			return fmt.Errorf("wait for %s: %w", p.name, errors.Join(stop, err))
		}
	}
}

// get requests a path below /api/v1 from an aggregator or from Prometheus.
func (p *pod) get(ctx context.Context, path string) ([]byte, error) {
	return send(ctx, &http.Client{}, http.MethodGet, "http://"+hostPort(p.addr, apiPort)+"/api/v1/"+path, nil, nil)
}

// send sends a request and returns the body of a successful response.
func send(ctx context.Context, client *http.Client, method, url string, header http.Header, body io.Reader) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return nil, err
	}
	if header != nil {
		req.Header = header
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: %s: %.500s", method, url, resp.Status, content)
	}
	return content, err
}

// sleep waits for d, or until ctx is done.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// containers returns the containers of all the pods.
func containers(pods ...[]*pod) []*container.Container {
	var all []*container.Container
	for _, p := range slices.Concat(pods...) {
		all = append(all, p.Container)
	}
	return all
}

// meanUsage returns the mean usage of the pods.
func meanUsage(usage map[*container.Container]container.Usage, pods []*pod) container.Usage {
	var mean container.Usage
	for _, p := range pods {
		u, n := usage[p.Container], len(pods)
		mean.CPU += u.CPU / time.Duration(n)
		mean.Elapsed += u.Elapsed / time.Duration(n)
		mean.Peak += u.Peak / int64(n)
		mean.Written += u.Written / int64(n)
	}
	return mean
}
