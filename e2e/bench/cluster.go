package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/e2e/bench/apiserver"
	"github.com/rollcall-metrics/rollcall/e2e/bench/kubelets"
	"github.com/rollcall-metrics/rollcall/e2e/bench/tenants"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/virtual"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// resolution and retention are the defaults of agents.
	resolution = 15 * time.Second
	retention  = 24 * time.Hour

	// longPodLifetime is for parts that run for a block. The kubelets report the same pods throughout,
	// so the API server must replace almost none.
	longPodLifetime = 4 * retention

	// deploymentPods is the number of a Deployment's replicas.
	deploymentPods = 30

	ownNamespace = "rollcall"
	gossipLabel  = "bench"

	kubeletPort, apiServerPort = 10250, 6443
)

// A size is the size of a cluster.
type size struct {
	nodes int
	pods  int // per node
	// realAgents is the number of nodes, counted from the last, that run the real agent.
	// The other agents are virtual.
	realAgents int
	// agentless nodes cannot run an agent, real or virtual.
	agentless bool
	// copies is the aggregator's --copies.
	copies int
	// If lifetime is set, each node has replaced another after that time, throughout the day
	// before historyEnd. All agents must then be real.
	lifetime   time.Duration
	historyEnd time.Time
	// podLifetime is that of [virtual.Config].
	podLifetime time.Duration
	// kubeletMetrics lets the kubelets serve /metrics and /metrics/cadvisor.
	kubeletMetrics bool
	// tenants adds the objects of package tenants, unhealthy pods, volumes, realistic memory, the series of all rules, and a reserve of nodes
	// for [cluster.churn]. All agents must then be virtual.
	tenants bool
}

// A cluster is the surroundings of the measured programs: an API server, kubelets and virtual
// agents. They run in this process, on loopback addresses of their own.
type cluster struct {
	*bench
	size
	dir     string
	network byte // The cluster's addresses are 127.network.0.0/16.
	hosts   int  // addresses in use, apart from those of nodes

	ca          *identitytest.Authority
	frontProxy  tls.Certificate // the API server's certificate as a client of metrics.k8s.io
	kubeconfig  string
	token       string // the file with the token for kubelets
	gossipKey   string
	seeds       []string
	deployments []virtual.Deployment
	residents   []virtual.Resident // the pods at the start, by node
	// replayed is the slot that kubelets report while history is generated, or zero.
	replayed atomic.Int64

	apiServer  *apiserver.Server
	fleet      *virtual.Fleet // nil without virtual agents
	departures atomic.Int32   // nodes that have left

	cancel     context.CancelFunc
	background sync.WaitGroup
	closers    []func() error
}

// withCluster starts a cluster, calls use, and stops everything that was started in the cluster.
func (b *bench) withCluster(ctx context.Context, s size, use func(context.Context, *cluster) error) (err error) {
	n := b.clusters.Add(1)
	c := &cluster{bench: b, size: s, dir: filepath.Join(b.dir, fmt.Sprint("cluster-", n)), network: byte(200 + n), deployments: deployments(s)}
	ctx, c.cancel = context.WithCancel(ctx)
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.start(ctx); err != nil {
		return err
	}
	return use(ctx, c)
}

// deployments returns those of the tenants, if any, and fills the nodes with others, about ten to a namespace.
// The number of namespaces is odd, because every other Deployment has two containers.
func deployments(s size) []virtual.Deployment {
	var pinned []virtual.Deployment
	pods := s.nodes * s.pods
	if s.tenants {
		pinned = tenants.Deployments(s.nodes, churnReserve)
	}
	for _, d := range pinned {
		pods -= min(len(d.Nodes), s.nodes)
	}
	all := make([]virtual.Deployment, pods/deploymentPods)
	namespaces := len(all)/10 | 1
	for i := range all {
		all[i] = virtual.Deployment{Namespace: fmt.Sprint("team-", i%namespaces), Name: fmt.Sprintf("app-%d-5dc9c6f44c", i)}
	}
	return append(all, pinned...)
}

func (c *cluster) start(ctx context.Context) (err error) {
	if c.ca, err = c.newCA("ca"); err != nil {
		return err
	}
	c.gossipKey, c.token = filepath.Join(c.dir, "gossip.key"), filepath.Join(c.dir, "token")
	if err := errors.Join(identitytest.WriteGossipKey(c.gossipKey), os.WriteFile(c.token, []byte("bench"), 0o600)); err != nil {
		return err
	}
	fleet := virtual.Config{Nodes: c.nodes, Pods: c.pods, Resolution: resolution, History: retention, Seed: 1, Deployments: c.deployments, Copies: c.copies > 0, Lifetime: c.podLifetime}
	if c.tenants {
		fleet.Nodes += churnReserve
		fleet.Reserve = churnReserve
		fleet.UnhealthyPercent = 1
		fleet.VolumePercent = 10
		fleet.ExtraMemory = 240 << 20
		fleet.Sources = true
		fleet.ShareParsing = true
		fleet.ClaimExport = c.keepNodes > 0
	}
	census, err := virtual.NewCensus(fleet)
	if err != nil {
		return err
	}
	if err := c.startAPIServer(ctx, census); err != nil {
		return err
	}
	if !c.tenants { // No program would read the kubelets, and each takes a file descriptor.
		if err := c.startKubelets(census); err != nil {
			return err
		}
	}
	if fleet.Nodes -= c.realAgents; fleet.Nodes == 0 || c.agentless {
		return nil
	}
	return c.startVirtualAgents(ctx, fleet)
}

func (c *cluster) close() error {
	var errs []error
	for _, closer := range slices.Backward(c.closers) {
		errs = append(errs, closer())
	}
	c.cancel()
	c.background.Wait()
	return errors.Join(append(errs, os.RemoveAll(c.dir))...)
}

func (c *cluster) newCA(name string) (*identitytest.Authority, error) {
	dir := filepath.Join(c.dir, name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	return identitytest.New(dir)
}

// nodeAddress returns the address of the i-th node.
func (c *cluster) nodeAddress(i int) netip.Addr {
	return netip.AddrFrom4([4]byte{127, c.network, byte((i + 1) >> 8), byte(i + 1)})
}

// newAddress returns an unused address for a central program.
func (c *cluster) newAddress() netip.Addr {
	c.hosts++
	return netip.AddrFrom4([4]byte{127, c.network, 255, byte(c.hosts)})
}

func hostPort(addr netip.Addr, port uint16) string { return netip.AddrPortFrom(addr, port).String() }

func (c *cluster) startAPIServer(ctx context.Context, census *virtual.Census) error {
	proxyCA, err := c.newCA("front-proxy-ca")
	if err != nil {
		return err
	}
	if c.frontProxy, err = proxyCA.IssueInMemory(identity.Peer{Name: apiserver.FrontProxy}, identitytest.URIs()); err != nil {
		return err
	}
	cfg := apiserver.Config{
		Nodes: c.nodes, Address: c.nodeAddress, Census: census, Deployments: c.deployments, Resolution: resolution, Namespace: ownNamespace, Agentless: c.agentless,
		ClientCA: string(identity.EncodeCertificate(c.ca.Cert)), FrontProxyCA: string(identity.EncodeCertificate(proxyCA.Cert)),
		PodsPerDeployment: deploymentPods,
	}
	if c.tenants {
		cfg.ConfigMaps = []string{"rollcall-register", "rollcall-alerts", "rollcall-notifications", "rollcall-export"}
		cfg.Custom, err = tenants.Objects()
		if err != nil {
			return err
		}
	}
	c.apiServer = apiserver.New(cfg)
	c.background.Go(func() { c.apiServer.Run(ctx) })
	addr := c.newAddress()
	c.kubeconfig = filepath.Join(c.dir, "kubeconfig")
	kubeconfig := fmt.Appendf(nil, `apiVersion: v1
kind: Config
clusters: [{name: bench, cluster: {server: "https://%s", certificate-authority: %q}}]
users: [{name: bench, user: {token: bench}}]
contexts: [{name: bench, context: {cluster: bench, user: bench}}]
current-context: bench
`, hostPort(addr, apiServerPort), c.ca.CA())
	return errors.Join(os.WriteFile(c.kubeconfig, kubeconfig, 0o600), c.serve(addr, apiServerPort, c.apiServer))
}

func (c *cluster) startKubelets(census *virtual.Census) error {
	slot := func() int64 {
		if slot := c.replayed.Load(); slot != 0 {
			return slot
		}
		return model.SlotOf(time.Now(), resolution)
	}
	c.residents = slices.Collect(census.At(slot()))
	for i := range c.nodes {
		pods := c.residents[i*c.pods : (i+1)*c.pods]
		kubelet := kubelets.New(i, pods, c.recording, slot)
		if c.kubeletMetrics {
			if err := kubelet.AddMetrics(pods); err != nil {
				return err
			}
		}
		if err := c.serve(c.nodeAddress(i), kubeletPort, kubelet); err != nil {
			return err
		}
	}
	return nil
}

// serve serves HTTPS until the cluster is closed.
func (c *cluster) serve(addr netip.Addr, port uint16, h http.Handler) error {
	cert, err := c.ca.IssueInMemory(identity.Peer{Name: "server"}, identitytest.URIs(), identitytest.IPs(addr.AsSlice()))
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", hostPort(addr, port))
	if err != nil {
		return err
	}
	server := &http.Server{
		Handler: h, TLSConfig: &tls.Config{Certificates: []tls.Certificate{cert}},
		ErrorLog: slog.NewLogLogger(c.log.Handler(), slog.LevelDebug),
	}
	c.background.Go(func() { _ = server.ServeTLS(l, "", "") }) // If it fails, so do its clients.
	c.closers = append(c.closers, server.Close)
	return nil
}

func (c *cluster) startVirtualAgents(ctx context.Context, cfg virtual.Config) error {
	keys, err := identity.GossipKeys(c.gossipKey)
	if err != nil {
		return err
	}
	files, err := c.ca.Issue(identity.Peer{Role: identity.Agent, Name: "virtual"})
	if err != nil {
		return err
	}
	if cfg.Identity, err = identity.Load(files, slog.New(slog.DiscardHandler), prometheus.NewRegistry()); err != nil {
		return err
	}
	cfg.Host, cfg.Authority, cfg.Label, cfg.Key, cfg.Timing = c.nodeAddress, c.ca, gossipLabel, keys[0], roster.DefaultTiming()
	fleet, err := virtual.New(cfg)
	if err != nil {
		return err
	}
	c.closers = append(c.closers, fleet.Stop)
	if err := fleet.Start(ctx); err != nil {
		return err
	}
	c.fleet = fleet
	c.seeds = fleet.Seeds()
	return nil
}
