package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/agent/app"
	"github.com/rollcall-metrics/rollcall/agent/holder"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/agent/scraper"
	seriesstore "github.com/rollcall-metrics/rollcall/agent/series"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/network"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/standin"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/story"
	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

// A node is one host with a stand-in kubelet and a real agent.
type node struct {
	process
	addr    netip.Addr
	kubelet *standin.Kubelet
	host    *network.Host
	network *network.Network
	cfg     app.Config
	log     *slog.Logger
	facts   placement.Node
	// role is the node in the story, or nil if the kubelet replays the recording.
	role *story.Node
	// applications serves the metrics of the role's pods, and scrapes writes their past. Each is nil without a role,
	// and scrapes also for a node that was added.
	applications *applications
	scrapes      *pastScrapes
	// replayFrom is the first slot that the agent replays at its first start, or 0.
	replayFrom int64
	// joined is the slot in which the node was added, and removed the time at which it left the
	// cluster, in Unix seconds. Each is 0 if that has not happened since the fleet began.
	joined  int64
	removed atomic.Int64
	// stopKubelet ends the stand-in's server and waits for it. It may be called again.
	stopKubelet func() error
	// begin makes an agent, which runs until a context ends.
	begin func(context.Context) (run func(context.Context) error, err error)
}

// newNode makes the i-th node; its kubelet is served by serveKubelet.
func (f *Fleet) newNode(i int) (*node, error) {
	name := fmt.Sprintf("node-%d", i+1)
	addr := f.cfg.host(0, i)
	files, err := f.authority.Issue(identity.Peer{Role: identity.Agent, Name: name})
	if err != nil {
		return nil, err
	}
	n := &node{process: process{name: name}, addr: addr, host: f.network.Host(addr), network: f.network, log: f.log.With("node", name)}
	n.facts, n.stopKubelet = f.factsOf(name, i), func() error { return nil }
	if i >= f.cfg.Nodes {
		n.joined = model.SlotOf(time.Now(), f.cfg.Resolution)
	} else if f.cfg.Backfill > 0 {
		n.replayFrom = model.SlotOf(f.began.Add(-f.cfg.Backfill), f.cfg.Resolution)
	}
	source := standin.Config{
		Node: name, Seed: f.cfg.Seed, Pods: f.cfg.Pods, Resolution: f.cfg.Resolution,
		Token: f.token, Trace: f.trace, Retention: max(f.cfg.Retention, 24*time.Hour),
	}
	if f.story != nil {
		f.cast(n, i)
		source.Script, source.Retention = n.role.Summary, storyRetention
	}
	if n.kubelet, err = standin.New(source); err != nil {
		return nil, err
	}
	n.cfg = app.Config{
		Node: name, Resolution: f.cfg.Resolution, Duration: source.Retention,
		DataDir: filepath.Join(f.dir, name),
		MaxDisk: ring.DefaultMaxDisk, MaxCopiesDisk: holder.DefaultBudget, MaxSeriesDisk: seriesstore.DefaultBudget,
		Kubelet: kubelet.Config{
			Address: addr.String(), Port: 10250, CAFile: f.authority.CA(),
			TokenFile: f.tokenFile, Timeout: 10 * time.Second,
		},
		RemoteWrite: f.cfg.Store,
		PeerListen:  at(addr, 9810), LocalListen: at(addr, 9811), MetricsListen: at(addr, 9812),
		Identity: files,
		Roster: roster.Config{
			Bind: addr, Port: gossipPort, Join: f.seeds(), Label: f.label, KeyFile: f.keyFile,
			Timing: f.timing(), Wrap: n.host.Gossip,
		},
		WrapListener: n.host.Wrap,
	}
	if n.role != nil {
		n.cfg.ExtraSources = storySources(n.role)
		n.applications = newApplications(n)
		n.cfg.Scrape = scraper.Config{Enabled: true, Dial: n.applications.dial}
	}
	n.begin = func(ctx context.Context) (func(context.Context) error, error) { return n.newAgent(ctx, f) }
	return n, nil
}

func at(addr netip.Addr, port uint16) string { return netip.AddrPortFrom(addr, port).String() }

// serveKubelet serves the stand-in over TLS, and the metrics of a story's pods, until ctx ends.
func (n *node) serveKubelet(ctx context.Context, f *Fleet) error {
	files, err := f.authority.IssueServer(n.name, n.addr.AsSlice())
	if err != nil {
		return err
	}
	cert, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		return err
	}
	l, err := obs.Listen(ctx, "--network", at(n.addr, 10250))
	if err != nil {
		return err
	}
	servers := []obs.Server{{
		Name: "kubelet", Listener: n.host.Wrap(l), Handler: n.kubelet,
		TLS: &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS12},
	}}
	if n.applications != nil {
		servers = append(servers, obs.Server{Name: "applications", Listener: n.applications.listener, Handler: n.applications})
	}
	ctx, cancel := context.WithCancel(ctx)
	var serving errgroup.Group
	for _, s := range servers {
		serving.Go(func() error { return obs.Serve(ctx, n.log, s) })
	}
	context.AfterFunc(ctx, n.kubelet.Close)
	n.stopKubelet = sync.OnceValue(func() error { cancel(); return serving.Wait() })
	return nil
}

// backfill replays history into the agent's ring, through the agent's own
// kubelet client and sampler, by a clock that runs ahead.
func (n *node) backfill(ctx context.Context, a *app.Agent, f *Fleet) error {
	res := int64(f.cfg.Resolution / time.Second)
	slot := n.replayFrom
	var clock atomic.Pointer[time.Time] // a request that timed out may still read it
	clock.Store(new(time.Unix(slot, 0)))
	n.kubelet.SetClock(func() time.Time { return *clock.Load() })
	defer n.kubelet.SetClock(time.Now)
	// The current slot is replayed too if its sample is due. Otherwise the agent would sample it
	// as it starts, perhaps so late that the kubelet counts the request for the next slot.
	phase := sampler.Phase(n.name, f.cfg.Resolution)
	for ; slot <= model.SlotOf(time.Now().Add(-phase), f.cfg.Resolution); slot += res {
		clock.Store(new(time.Unix(slot, 0).Add(phase)))
		err := a.Sampler().Sample(ctx, slot)
		if late, ok := errors.AsType[*kubelet.Error](err); ok && late.Kind == kubelet.Timeout {
			err = nil // this machine is busy: the history lacks a slot, as it would in a cluster
		}
		if err != nil && !errors.Is(err, ring.ErrNotStored) { // a slow disk gets the sample later
			return fmt.Errorf("%s: replay slot %d: %w", n.name, slot, err)
		}
		if n.role != nil {
			a.Collector().Collect(ctx, time.Unix(slot, 0))
			n.scrapes.writeUntil(slot+1, a.Series())
		}
		f.replayed.Add(1)
	}
	return nil
}

// newAgent makes the agent, the first time with history.
func (n *node) newAgent(ctx context.Context, f *Fleet) (run func(context.Context) error, err error) {
	a, err := app.New(ctx, n.cfg, f.version, n.log)
	if err != nil {
		return nil, err
	}
	if n.is(stateNew) && n.replayFrom != 0 {
		if err := n.backfill(ctx, a, f); err != nil {
			return nil, errors.Join(err, a.Close())
		}
		if n.role != nil {
			return func(ctx context.Context) error {
				n.scrapes.handOver(ctx, a)
				return a.Run(ctx)
			}, nil
		}
	}
	return a.Run, nil
}

// start starts the agent.
func (n *node) start(ctx context.Context) error {
	n.orders.Lock()
	defer n.orders.Unlock()
	if n.is(stateRunning, statePaused) {
		return fmt.Errorf("%s is %s", n.name, n.now())
	}
	if n.removed.Load() != 0 {
		return fmt.Errorf("%s was removed", n.name)
	}
	run, err := n.begin(ctx)
	if err != nil {
		return err
	}
	n.run(ctx, run)
	return nil
}

// stop ends the agent and waits for it: gracefully, or as a crash would.
func (n *node) stop(kill bool) error {
	n.orders.Lock()
	defer n.orders.Unlock()
	n.network.Resume(n.addr)
	return n.process.stop(kill)
}

// act does what the admin API asks for.
func (n *node) act(ctx context.Context, action string) error {
	switch action {
	case "kill":
		return n.stop(true)
	case "stop":
		return n.stop(false)
	case "start":
		return n.start(ctx)
	case "pause", "resume":
		return n.freeze(action == "pause")
	}
	return fmt.Errorf("action %q is none of kill, stop, start, pause, resume", action)
}

// freeze pauses or resumes the host, kubelet included: like SIGSTOP, nothing
// that is open is closed.
func (n *node) freeze(pause bool) error {
	n.orders.Lock()
	defer n.orders.Unlock()
	switch {
	case pause && n.is(stateRunning):
		n.network.Pause(n.addr)
		n.state.Store(statePaused)
	case !pause && n.is(statePaused):
		n.network.Resume(n.addr)
		n.state.Store(stateRunning)
	default:
		return fmt.Errorf("%s is %s", n.name, n.now())
	}
	return nil
}

// status is what the admin API shows.
func (n *node) status() nodeStatus {
	return nodeStatus{
		Name: n.name, Address: n.addr.String(), Zone: n.facts.Zone, Agent: n.now(), Fault: n.kubelet.Fault().String(),
		Local: "http://" + n.cfg.LocalListen, Metrics: "http://" + n.cfg.MetricsListen + "/metrics",
	}
}

type nodeStatus struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	Zone    string `json:"zone"`
	Agent   string `json:"agent"`
	Fault   string `json:"fault"`
	Local   string `json:"local"`
	Metrics string `json:"metrics"`
}

// writeFile writes a small file that only we may read.
func writeFile(path, content string) error { return os.WriteFile(path, []byte(content), 0o600) }
