package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/agent/app"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// The ports, memory limits and probes are those of the manifests, with the component metrics-api.
const (
	apiPort, securePort                          = 8000, 8443
	gossipPort, peerPort, debugPort, metricsPort = 7946, 9810, 9811, 9812

	agentMemoryLimit, aggregatorMemoryLimit = 128 << 20, 1 << 30
)

// manifestCopies and manifestSources are the values of --copies and --sources in the manifests.
const manifestCopies, manifestSources = 2, "proc"

// startAggregator starts the real aggregator, with metrics.k8s.io.
func (c *cluster) startAggregator(ctx context.Context, name string, more ...string) (*pod, error) {
	spec, err := c.aggregatorSpec(name, more...)
	if err != nil {
		return nil, err
	}
	return c.startPod(ctx, spec)
}

// aggregatorSpec describes an aggregator at a new address.
func (c *cluster) aggregatorSpec(name string, more ...string) (podSpec, error) {
	addr := c.newAddress()
	if c.seeds == nil {
		c.seeds = []string{hostPort(addr, gossipPort)}
	}
	args, err := c.memberFlags(identity.Peer{Role: identity.Aggregator, Name: name}, addr)
	if err != nil {
		return podSpec{}, err
	}
	args = append(args, "--name", name, "--listen", hostPort(addr, apiPort), "--debug-listen", hostPort(addr, debugPort),
		"--expected-nodes", "kubernetes", "--own-namespace", ownNamespace, "--kubeconfig", c.kubeconfig,
		"--resource-metrics", "--resource-listen", hostPort(addr, securePort), "--prometheus-compat-listen", "")
	if c.copies > 0 {
		args = append(args, "--copies", fmt.Sprint(c.copies))
	}
	if c.copies > 0 && c.realAgents == 1 { // It could not fetch from virtual agents.
		args = append(args, "--holders", fmt.Sprint("kubernetes.io/hostname!=node-", c.nodes))
	}
	url := "http://" + hostPort(addr, apiPort)
	return podSpec{
		name: name, addr: addr, program: filepath.Join(c.bin, "rollcall-aggregator"), args: slices.Concat(args, more), memoryLimit: aggregatorMemoryLimit,
		readiness: probe{url + "/readyz", 10 * time.Second}, liveness: probe{url + "/healthz", 20 * time.Second},
	}, nil
}

// startAggregators starts two aggregators, as the manifests do, and returns the first. Each polls the
// agents and sends them its changes, so their number affects an agent's cost.
func (c *cluster) startAggregators(ctx context.Context) (*pod, error) {
	first, err := c.startAggregator(ctx, "aggregator-1")
	if err != nil {
		return nil, err
	}
	_, err = c.startAggregator(ctx, "aggregator-2")
	return first, err
}

// startAgents starts the real agents, each with a day of history.
func (c *cluster) startAgents(ctx context.Context) ([]*pod, error) {
	var specs []podSpec
	var writers errgroup.Group
	defer func() { _ = writers.Wait() }() // on an early return
	for i := c.nodes - c.realAgents; i < c.nodes; i++ {
		spec, err := c.agentSpec(i, c.agentSources)
		if err != nil {
			return nil, err
		}
		if c.lifetime > 0 {
			writers.Go(func() error { return c.writeGenerations(ctx, i, spec.name) })
		} else if err := c.generateHistory(ctx, spec.args); err != nil {
			return nil, fmt.Errorf("generate the history of %s: %w", spec.name, err)
		}
		specs = append(specs, spec)
	}
	if err := writers.Wait(); err != nil {
		return nil, fmt.Errorf("write the history: %w", err)
	}
	var agents []*pod
	for _, spec := range specs {
		agent, err := c.startPod(ctx, spec)
		if err != nil {
			return nil, err
		}
		agents = append(agents, agent)
	}
	return agents, nil
}

// agentSpec describes the agent of the i-th node. sources is its --sources, and may be empty.
func (c *cluster) agentSpec(i int, sources string) (podSpec, error) {
	name, addr := fmt.Sprint("node-", i+1), c.nodeAddress(i)
	args, err := c.memberFlags(identity.Peer{Role: identity.Agent, Name: name}, addr)
	args = append(args, "--node-name", name, "--data-dir", c.dataDir(name),
		"--peer-listen", hostPort(addr, peerPort), "--local-listen", hostPort(addr, debugPort),
		"--kubelet-address", addr.String(), "--kubelet-certificate-authority", c.ca.CA(), "--kubelet-token-file", c.token)
	if sources != "" {
		args = append(args, "--sources", sources)
	}
	url := "http://" + hostPort(addr, metricsPort)
	return podSpec{
		name: name, addr: addr, program: filepath.Join(c.bin, "rollcall-agent"), args: args, memoryLimit: agentMemoryLimit,
		readiness: probe{url + obs.HealthPath, 10 * time.Second}, liveness: probe{url + "/livez", 20 * time.Second},
	}, err
}

// memberFlags returns the flags that agents and aggregators have in common.
func (c *cluster) memberFlags(self identity.Peer, addr netip.Addr) ([]string, error) {
	files, err := c.ca.Issue(self)
	return []string{
		"--metrics-listen", hostPort(addr, metricsPort), "--tls-cert-file", files.Cert, "--tls-key-file", files.Key, "--tls-ca-file", files.CA,
		"--gossip-bind", addr.String(), "--cluster-label", gossipLabel, "--gossip-key-file", c.gossipKey, "--join", strings.Join(c.seeds, ","),
	}, err
}

// generateHistory fills the ring of the agent with the given flags. It runs the agent's sampler
// in this process, while the kubelets' clock runs through the last day.
func (c *cluster) generateHistory(ctx context.Context, args []string) (err error) {
	var cfg app.Config
	fs := pflag.NewFlagSet("agent", pflag.ContinueOnError)
	cfg.AddFlags(fs)
	if err := fs.Parse(args); err != nil {
		return err
	}
	agent, err := app.New(ctx, cfg, "bench", slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, agent.Close()) }()
	defer c.replayed.Store(0)
	for t := time.Now().Add(-retention); t.Before(time.Now()); t = t.Add(resolution) {
		slot := model.SlotOf(t, resolution)
		c.replayed.Store(slot)
		if err := agent.Sampler().Sample(ctx, slot); err != nil {
			return err
		}
	}
	return nil
}
