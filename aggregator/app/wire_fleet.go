package app

import (
	"context"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/history"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/forecast"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/senders"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// wirePorts loads the identity and opens the main ports. These listen first, because the default of an optional
// port may be an address that the user has given to one of them.
func (w *wiring) wirePorts(ctx context.Context) (err error) {
	if w.identity, err = loadIdentity(w.cfg, w.log, w.registry); err != nil {
		return err
	}
	if w.cfg.Listen != "" {
		if w.apiPort, err = w.listen(ctx, "--listen", w.cfg.Listen); err != nil {
			return err
		}
	}
	if w.cfg.Standalone {
		return nil
	}
	if w.debugPort, err = w.listen(ctx, "--debug-listen", w.cfg.DebugListen); err != nil {
		return err
	}
	w.metricsPort, err = w.listen(ctx, "--metrics-listen", w.cfg.MetricsListen)
	return err
}

// wireMembership connects to Kubernetes, and prepares the roster and the check for an outage of the API server.
func (w *wiring) wireMembership(context.Context) (err error) {
	cfg := &w.cfg
	gossip := new(liveRoster)
	w.recorder = w.newRecorder(cfg)
	if cfg.Alerts.Enabled() {
		w.rules = rule.NewLoader(cfg.Alerts.Rules, w.log)
		w.silences = silence.NewIndex(w.recorder)
		w.silences.Twins = rule.SilencingTwins()
	}
	if cfg.Cluster != nil {
		w.kube, err = cfg.Cluster.Connect(Env{
			Config: *cfg, Version: w.version, Log: w.log, Registry: w.registry, Identity: w.identity, Roster: gossip.snapshot,
			Recorder: w.recorder, Rules: w.rules, Silences: w.silences,
		})
		if err != nil {
			return err
		}
	}
	if w.members, err = newMembership(*cfg, gossip, w.identity, w.kube, w.log); err != nil {
		return err
	}
	w.peers = aggregatorClient{w.identity, cfg.Agents.Dial}
	if w.cfg.Standalone { // A trial changes nothing in the cluster.
		w.kube.CheckWrite = nil
	}
	w.plane = w.newControlPlane(w.kube, w.peers)
	if w.plane.monitor != nil {
		w.run(w.plane.monitor.Run, w.plane.monitor.RunWrites)
	}
	return nil
}

// wireFleet constructs the query path. Its nodes are those with an agent and those whose kubelets are read directly.
func (w *wiring) wireFleet(context.Context) error {
	cfg, members := &w.cfg, w.members
	w.kubelets = w.newReader(*cfg, w.kube, members.expected, w.recorder)
	if w.kube.Direct != nil {
		w.run(w.kubelets.Run)
		w.pages = append(w.pages, w.kubelets.Page())
	}
	cfg.Agents.Local = w.kubelets.Handler
	client := agents.New(cfg.Agents, agents.RosterFunc(members.gossip.lookup), w.identity, w.log, w.registry)
	w.agents = client
	cfg.Fanout.Log = w.log
	w.fanout = fanout.New(cfg.Fanout, client, w.registry)
	w.snapshot = snapshot.New(cfg.Resolution, client, w.fanout, w.kubelets, w.registry)
	w.snapshot.Log = w.log
	w.snapshot.Paused = func() bool { return members.search.err() != nil }
	w.closers = append(w.closers, client.Close, w.fanout.Close, w.snapshot.Close)

	w.inventory = inventory.New(inventory.Config{
		Agents: client, Identity: w.identity, Members: members.gossip.agents, Expected: members.expected, Settled: members.foundFleet,
		Store: w.kube.Register, Objects: w.kube.Objects, NodesChanged: w.kube.NodesChanged,
	}, w.log, w.registry)
	client.AttachPolls(w.inventory.AttachPoll)
	w.senders = senders.New(w.recorder.Unchanged)
	client.AttachRemoteWrite(w.senders.Attach)
	w.run(w.snapshot.Run, w.inventory.Run)
	w.pages = append(w.pages, w.inventory.Page())

	w.fleet = &fleet.Fleet{
		Expected: w.kubelets, Direct: w.kubelets, Joined: members.gossip.joined, Searching: members.search.err, Fanout: w.fanout, Snapshot: w.snapshot,
		PodLocations: w.kube.PodLocations, Recorder: w.recorder, Resolution: cfg.Resolution, Log: w.log,
		Inventory: w.inventory, Via: func(r agents.ReadPlan) fleet.Agents { return client.Via(r) },
	}
	if !cfg.Standalone {
		w.fleet.Cache = fleet.NewCache(w.fleet, w.snapshot.Sampled)
	}
	if w.fleet.Cache != nil {
		w.run(func(ctx context.Context) { w.fleet.Cache.Run(ctx, w.snapshot.Slots) })
	}
	shares, err := cfg.shares()
	if err != nil {
		return err
	}
	w.all = w.fleet.Scoped(query.Policy{Anonymous: true, Namespaces: cfg.Namespaces, Shares: shares})
	w.restricted = w.fleet.Scoped(query.Policy{Namespaces: cfg.Namespaces, Shares: shares})
	return nil
}

func (w *wiring) wireScraping(context.Context) (err error) {
	w.scraping, err = w.newSender(&w.cfg, w.kube, w.recorder, w.plane)
	if err != nil || w.scraping == nil {
		return err
	}
	w.cfg.PromQL.Scraped = w.scraping.Catalog()
	w.run(w.scraping.Run, newFleetFeed(w.kube, w.members).run)
	w.pages = append(w.pages, w.scraping.Page())
	return nil
}

func (w *wiring) wirePromQL(context.Context) error {
	cfg := &w.cfg.PromQL
	cfg.Resolution = w.cfg.Resolution
	cfg.Timeout = w.cfg.Timeout
	cfg.Objects = w.inventory.Objects(w.kube.Objects)
	cfg.Memory = w.fanout.Memory()
	cfg.Retention = w.fleet.Retention
	cfg.HistoryStart = w.fleet.HistoryStart
	cfg.Nodes = func() int { return len(w.members.expected.Nodes()) }
	if w.rules != nil {
		cfg.Recordings = alert.Recordings(w.cfg.Alerts, w.rules)
		cfg.Journal = journal.New(history.Reader{Log: w.recorder})
	}
	w.evaluator = promql.New(*cfg, w.all, w.log)
	return nil
}

// wireCopies constructs the placement of copies, the delivery of change logs to agents, and their handover between aggregators.
func (w *wiring) wireCopies(context.Context) error {
	sources := placement.Sources{Inventory: w.inventory, Identity: w.identity, Expected: w.members.expected.Nodes, Nodes: w.kube.Nodes}
	keeper, err := placement.New(w.cfg.Placement, sources, w.log, w.registry)
	if err != nil {
		return err
	}
	w.changes = w.wireChanges(w.recorder, w.inventory, keeper, w.identity, w.peers)
	w.run(keeper.Run)
	w.run(w.changes.work...)
	w.pages = append(w.pages, keeper.Page(), w.changes.page)

	isRestoring := func() bool { return w.changes.handover.Ready() != nil || w.changes.archive.Restoring() }
	w.targets = w.newTargetHistory(w.scraping, w.kube, w.recorder, isRestoring)
	if w.scraping != nil {
		w.run(w.targets.Run)
	}
	w.run(w.fleet.RunSurveys)
	w.forecast = forecast.New(forecast.Config{
		Inventory: w.inventory, Copies: w.cfg.Placement.Copies, Excluded: keeper.Excluded, ClusterFile: w.changes.archive.FileBytes, Memory: w.recorder.Fill,
	})
	return nil
}
