// Package app is the agent's composition root. It constructs the components and runs them.
package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/api"
	"github.com/rollcall-metrics/rollcall/agent/changelog"
	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/agent/handover"
	"github.com/rollcall-metrics/rollcall/agent/holder"
	"github.com/rollcall-metrics/rollcall/agent/remotewrite"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/agent/scraper"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/member"
	"github.com/rollcall-metrics/rollcall/pkg/member/enrol"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
	"github.com/rollcall-metrics/rollcall/pkg/web"
)

const (
	// gossipKeyPoll is the interval between checks for a missing gossip key.
	gossipKeyPoll = time.Second
	// localTimeout limits a request to the node-local /api/v1.
	localTimeout = 10 * time.Second
	// peerIdleTimeout is how long an aggregator's connection may be idle. It exceeds the
	// aggregators' own idle timeout of 1 h, so they close first and never send a query on a closing
	// connection.
	peerIdleTimeout = 2 * time.Hour
	// peerHeaderTimeout limits the wait for a connection's first request.
	peerHeaderTimeout = time.Minute
	// peerWriteTimeout limits one response, however slowly the client reads.
	peerWriteTimeout = time.Minute
)

// An Agent samples one node and serves its history.
type Agent struct {
	cfg       Config
	log       *slog.Logger
	reg       *prometheus.Registry
	id        *identity.Source
	enrol     *enrol.Client // nil if the certificate comes from files
	kubelet   *kubelet.Client
	ring      *ring.Ring
	sampler   *sampler.Sampler
	holder    *holder.Holder
	collector *collect.Collector
	scraper   *scraper.Scraper              // nil if scraping is off
	remote    *remotewrite.Sender           // nil if remote write is off
	roster    atomic.Pointer[roster.Roster] // nil until Run

	started       time.Time
	inheritUntil  time.Time     // deadline of the handover; zero if there is none
	handoverDone  chan struct{} // closed when the handover has ended or was skipped
	relievedUntil atomic.Int64  // Unix nanoseconds; the successor does remote write until then

	listeners []net.Listener // peer, local, metrics
}

// New opens the agent's files and listeners. It fails on errors that an operator must fix, such as
// a bad certificate or address. It succeeds without the kubelet, the disk or any other member. The
// caller must call Run or Close.
func New(ctx context.Context, cfg Config, version string, log *slog.Logger) (*Agent, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.complete(version)
	reg := obs.NewRegistry("agent", version)
	log = obs.CountPanics(log, reg)
	a := &Agent{cfg: cfg, log: log, reg: reg, started: time.Now(), handoverDone: make(chan struct{})}
	err := a.loadIdentity()
	if err != nil {
		return nil, err
	}
	a.listeners, err = member.Listen(ctx, cfg.WrapListener,
		member.Address{Flag: "--peer-listen", Addr: cfg.PeerListen},
		member.Address{Flag: "--local-listen", Addr: cfg.LocalListen},
		member.Address{Flag: "--metrics-listen", Addr: cfg.MetricsListen})
	if err != nil {
		return nil, err
	}
	if a.kubelet, err = kubelet.New(cfg.Kubelet); err != nil {
		return nil, errors.Join(err, member.Close(a.listeners))
	}
	a.ring = ring.Open(ring.Config{
		Dir: cfg.DataDir, Node: cfg.Node, Resolution: cfg.Resolution, Retention: cfg.Duration, MaxDisk: cfg.MaxDisk, Format: cfg.BlockFormat,
		SyncWrites: cfg.SyncWrites, Boot: bootID(),
	}, log, a.reg)
	if a.mayInherit() {
		a.inheritUntil = a.started.Add(handoverTimeout)
	}
	a.sampler = sampler.New(sampler.Config{
		Node: cfg.Node, Resolution: cfg.Resolution, Namespaces: cfg.Namespaces,
	}, a.kubelet, a.ring, log, a.reg)
	sources := a.sources()
	names := sourceNames(sources, cfg.Scrape.Enabled)
	a.holder = holder.New(holder.Config{
		Node: cfg.Node, Resolution: cfg.Resolution, Retention: cfg.Duration, Dir: cfg.DataDir, Budget: cfg.MaxCopiesDisk,
		SeriesBudget: cfg.MaxSeriesDisk, Sources: names, Ring: a.ring, KubeletFailure: a.sampler.KubeletFailure, ID: a.id,
		StopTimeout: cfg.StopTimeout, SyncWrites: cfg.SyncWrites,
		Lookup: a.lookUpPartner,
	}, log, a.reg)
	a.collector = collect.New(cfg.Collect, sources, a.holder.Series(), log, a.reg)
	if cfg.Scrape.Enabled {
		a.scraper = scraper.New(cfg.Scrape, scraper.Env{
			Namespaces: cfg.Namespaces, Dir: cfg.DataDir, Store: a.holder.Series(), Latest: a.ring.Latest,
			Series: a.holder.Series().Reader(cfg.Node), DiskIsShort: a.holder.Series().DiskIsShort,
		}, log, a.reg)
		a.holder.SetScraper(a.scraper)
	}
	if cfg.RemoteWrite.Enabled() {
		a.remote = remotewrite.New(cfg.RemoteWrite, remotewrite.Agent{
			Node: cfg.Node, Resolution: cfg.Resolution, Retention: cfg.Duration, Dir: cfg.DataDir, Version: version,
			Relieved: a.isRelieved, Agents: a.agents, KubePrometheus: cfg.KubePrometheusLabels,
			Sources: names, Series: a.Series().Reader(cfg.Node), Namespaces: cfg.Namespaces,
			Changes: a.holder.Changes(), Stored: remotewrite.StoredHistory{Chunks: a.holder.History().Chunks, Oldest: a.holder.Oldest},
		}, a.ring, log, a.reg)
		a.holder.SetRemoteWrite(a.remote.Exchange)
	}
	return a, nil
}

// bootID returns the ID of the kernel's current boot, or "" on a system other than Linux.
func bootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}

// loadIdentity loads the agent's certificate from files, or prepares to enrol with an aggregator.
func (a *Agent) loadIdentity() (err error) {
	self := identity.Peer{Role: identity.Agent, Name: a.cfg.Node}
	if a.cfg.Enrol.Address != "" {
		a.id = identity.New(self, a.log, a.reg)
		a.enrol, err = enrol.NewClient(a.cfg.Enrol, a.id, a.log, a.reg)
		return err
	}
	if a.id, err = identity.Load(a.cfg.Identity, a.log, a.reg); err != nil {
		return err
	}
	if a.id.Self() != self {
		return fmt.Errorf("--tls-cert-file %s is the certificate of %v, this is %v; give each agent its own, or set --node-name", a.cfg.Identity.Cert, a.id.Self(), self)
	}
	return nil
}

// Sampler returns the agent's sampler. A test fleet uses it to generate history before Run.
func (a *Agent) Sampler() *sampler.Sampler { return a.sampler }

// Changes returns the agent's change log. A test fleet uses it to apply past updates before Run.
func (a *Agent) Changes() *changelog.Store { return a.holder.Changes() }

// Close releases the resources of an agent that was not run.
func (a *Agent) Close() error {
	a.kubelet.Close()
	return errors.Join(member.Close(a.listeners), a.holder.Close(), a.ring.Close())
}

// joinRoster joins the roster once the certificate and the gossip keys are available.
func (a *Agent) joinRoster(ctx context.Context) (*roster.Roster, error) {
	if !a.inheritUntil.IsZero() { // before aggregators query this agent
		a.inherit(ctx)
	}
	close(a.handoverDone)
	if a.enrol != nil {
		if err := a.awaitIdentity(ctx); err != nil {
			return nil, err
		}
	}
	r, err := roster.Start(ctx, a.cfg.Roster, a.log, a.reg)
	if err == nil {
		a.roster.Store(r)
	}
	return r, err
}

// awaitIdentity waits for a certificate and for gossip keys, in any order. An aggregator publishes
// the keys, and the kubelet mounts them.
func (a *Agent) awaitIdentity(ctx context.Context) error {
	select {
	case <-a.id.Ready():
	case <-ctx.Done():
		return ctx.Err()
	}
	for logged := false; ; logged = true {
		_, err := identity.GossipKeys(a.cfg.Roster.KeyFile)
		if err == nil {
			return nil
		}
		if !logged {
			a.log.Warn("no gossip key yet, trying again", "err", err)
		}
		select {
		case <-time.After(gossipKeyPoll):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (a *Agent) servers() []obs.Server {
	debug := a.debug()
	return []obs.Server{
		{
			Name: "peer", Listener: a.listeners[0], TLS: a.id.MemberConfig(),
			Handler: handover.Handler(
				&handover.Server{Node: a.cfg.Node, Ring: a.ring, Mark: a.remote.Mark, OnRequest: a.expectSuccessor, Log: a.log},
				a.holder.Handler(debug)),
			IdleTimeout: peerIdleTimeout, ReadHeaderTimeout: peerHeaderTimeout, WriteTimeout: peerWriteTimeout,
		},
		{Name: "local", Listener: a.listeners[1], Handler: obs.CheckHost(a.localHandler(debug), obs.UseLocalhost)},
		{Name: "metrics", Listener: a.listeners[2], Handler: a.metricsHandler(), GRPC: true},
	}
}

// snapshot returns the roster, which is empty until this agent has joined it.
func (a *Agent) snapshot() *roster.Snapshot {
	if r := a.roster.Load(); r != nil {
		return r.Snapshot()
	}
	return &roster.Snapshot{}
}

// lookUpPartner finds the source or the holder of a copy. An aggregator has chosen it, so if it is not
// alive in the roster, this agent may have missed its join.
func (a *Agent) lookUpPartner(role identity.Role, name string) (roster.Departure, roster.State) {
	partner, state := a.snapshot().Lookup(role, name)
	if r := a.roster.Load(); r != nil && state != roster.Alive {
		r.Doubt()
	}
	return partner, state
}

// agents returns the number of agents in the roster, or 0 until this one has joined.
func (a *Agent) agents() int {
	r := a.roster.Load()
	if r == nil || !r.Joined() {
		return 0
	}
	return len(r.Snapshot().ByRole(identity.Agent))
}

// joinErr returns the reason why this agent is not in the roster yet, or nil.
func (a *Agent) joinErr() error {
	if a.roster.Load() != nil {
		return nil
	}
	if a.enrol != nil && a.enrol.Err() != nil {
		return a.enrol.Err()
	}
	_, err := identity.GossipKeys(a.cfg.Roster.KeyFile)
	return err
}

func (a *Agent) gossipKeys() []string {
	if r := a.roster.Load(); r != nil {
		return r.KeyIDs()
	}
	return nil
}

func (a *Agent) debug() http.Handler {
	more := []obs.Page{a.holder.Page(), a.holder.Changes().Page(), a.collector.Page(), a.holder.Series().Page(), a.remote.Page()}
	if a.scraper != nil {
		more = append(more, a.scraper.Page())
	}
	return api.Debug(api.Pages{
		Node: a.cfg.Node, Resolution: a.cfg.Resolution,
		Summary: a.sampler.Status,
		Ring:    a.ring.Status,
		Roster:  func() api.Roster { return a.snapshot() },
		Waiting: a.joinErr,
		Keys:    a.gossipKeys,
		Config:  cli.Settings(a.cfg.flags),
		More:    more,
	})
}

// localHandler serves clients on the node: the web page, this node's /api/v1 and the debug pages.
func (a *Agent) localHandler(debug http.Handler) http.Handler {
	mux := http.NewServeMux()
	policy := query.Policy{Anonymous: true, Namespaces: a.cfg.Namespaces}
	v1 := apiv1.New(apiv1.Config{
		Resolution: a.cfg.Resolution, Timeout: localTimeout,
		Retention: func() (time.Duration, int64) { return a.cfg.Duration, a.holder.Oldest() },
		Top:       api.Rankings{Node: a.cfg.Node, Ring: a.holder.History(), Policy: policy, Resolution: a.cfg.Resolution, KubeletFailure: a.sampler.KubeletFailure},
	}, policy.Source(api.Local(a.cfg.Node, a.cfg.Resolution, a.holder.History(), a.sampler.KubeletFailure)))
	web.New(web.Config{Resolution: a.cfg.Resolution, Node: a.cfg.Node, Debug: true}).AddTo(mux, v1)
	mux.Handle("/", v1)
	mux.Handle("/debug/", web.Debug(debug))
	return mux
}

// metricsHandler serves the probes and the metrics. Liveness has no conditions. The agent is ready
// once it has a sample, can write to disk and has completed the handover.
func (a *Agent) metricsHandler() http.Handler {
	var ready obs.Probes
	ready.Add("sample", a.sampler.Ready)
	ready.Add("ring", a.storageErr)
	ready.Add("history", a.handoverErr)
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", obs.MetricsHandler(a.reg, a.reg, a.log))
	mux.Handle("GET /metrics/resource", api.Resource(api.ResourceConfig{
		Node: a.cfg.Node, Resolution: a.cfg.Resolution, KubePrometheus: a.cfg.KubePrometheusLabels, KubeletFailure: a.sampler.KubeletFailure,
	}, a.ring, a.log))
	target := exposition.Target{Node: a.cfg.Node, KubePrometheus: a.cfg.KubePrometheusLabels}
	mux.Handle("GET /metrics/series", api.Series(target, a.Series().Reader(a.cfg.Node), a.log))
	mux.Handle("GET /livez", obs.Alive())
	mux.Handle("GET /readyz", ready.Ready())
	mux.Handle("POST "+obs.HealthPath, ready.Health())
	return mux
}
