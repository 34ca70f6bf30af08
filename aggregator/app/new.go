package app

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/history"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/api/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/api/dashboard"
	"github.com/rollcall-metrics/rollcall/aggregator/api/debug"
	"github.com/rollcall-metrics/rollcall/aggregator/api/nopush"
	"github.com/rollcall-metrics/rollcall/aggregator/api/promcompat"
	"github.com/rollcall-metrics/rollcall/aggregator/api/prometheus"
	"github.com/rollcall-metrics/rollcall/aggregator/api/v1/capacity"
	"github.com/rollcall-metrics/rollcall/aggregator/api/v1/namespaces"
	"github.com/rollcall-metrics/rollcall/aggregator/api/v1/overview"
	"github.com/rollcall-metrics/rollcall/aggregator/api/v1/throttling"
	"github.com/rollcall-metrics/rollcall/aggregator/api/v1/timeline"
	"github.com/rollcall-metrics/rollcall/aggregator/api/v1/traffic"
	"github.com/rollcall-metrics/rollcall/aggregator/api/v1/trends"
	"github.com/rollcall-metrics/rollcall/aggregator/api/v1/triage"
	"github.com/rollcall-metrics/rollcall/aggregator/api/v1/workloads"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/forecast"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/sqlsink"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/web"
)

// New wires an aggregator and opens its files and listeners. It fails on errors that an operator
// must correct, such as an invalid certificate, address or list of nodes. The caller must call
// Run or Close.
func New(ctx context.Context, cfg Config, version string, log *slog.Logger) (*Aggregator, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.complete(version)
	registry := obs.NewRegistry("aggregator", version)
	a := &Aggregator{name: cfg.Name, log: obs.CountPanics(log, registry), bind: cfg.Bind, registry: registry}
	if err := a.wire(ctx, cfg, version); err != nil {
		return nil, errors.Join(err, a.Close())
	}
	return a, nil
}

// wire constructs all components. Each one uses only those above it.
func (a *Aggregator) wire(ctx context.Context, cfg Config, version string) error {
	log, reg := a.log, a.registry

	// The identity and the main ports. These listen first, because the default of an optional
	// port may be an address that the user has given to one of them.
	id, err := loadIdentity(cfg, log, reg)
	if err != nil {
		return err
	}
	var apiPort, debugPort, metricsPort net.Listener
	if cfg.Listen != "" {
		if apiPort, err = a.listen(ctx, "--listen", cfg.Listen); err != nil {
			return err
		}
	}
	if !cfg.Standalone {
		if debugPort, err = a.listen(ctx, "--debug-listen", cfg.DebugListen); err != nil {
			return err
		}
		if metricsPort, err = a.listen(ctx, "--metrics-listen", cfg.MetricsListen); err != nil {
			return err
		}
	}

	// Kubernetes and membership: the nodes that should respond, and where their agents are.
	gossip := new(liveRoster)
	recorder := a.newRecorder(&cfg)
	var (
		rules    *rule.Loader
		silences *silence.Index
	)
	if cfg.Alerts.Enabled() {
		rules, silences = rule.NewLoader(cfg.Alerts.Rules, log), silence.NewIndex(recorder)
		silences.Twins = rule.SilencingTwins()
	}
	var kube Connection
	if cfg.Cluster != nil {
		env := Env{
			Config: cfg, Version: version, Log: log, Registry: reg, Identity: id, Roster: gossip.snapshot,
			Recorder: recorder, Rules: rules, Silences: silences,
		}
		if kube, err = cfg.Cluster.Connect(env); err != nil {
			return err
		}
	}
	members, err := newMembership(cfg, gossip, id, kube, log)
	if err != nil {
		return err
	}

	// The query path. Its nodes are those with an agent and those whose kubelets are read directly.
	reader := a.newReader(cfg, kube, members.expected, recorder)
	cfg.Agents.Local = reader.Handler
	client := agents.New(cfg.Agents, agents.RosterFunc(gossip.lookup), id, log, reg)
	cfg.Fanout.Log = log
	fan := fanout.New(cfg.Fanout, client, reg)
	newest := snapshot.New(cfg.Resolution, client, fan, reader, reg)
	newest.Log = log
	newest.Paused = func() bool { return members.search.err() != nil }
	inv := inventory.New(inventory.Config{
		Agents: client, Identity: id, Members: gossip.agents, Expected: members.expected, Settled: members.foundFleet,
		Store: kube.Register, Objects: kube.Objects, NodesChanged: kube.NodesChanged,
	}, log, reg)
	client.AttachPolls(inv.AttachPoll)
	a.fleet = &fleet.Fleet{
		Expected: reader, Direct: reader, Joined: gossip.joined, Searching: members.search.err, Fanout: fan, Snapshot: newest,
		PodLocations: kube.PodLocations, Recorder: recorder, Resolution: cfg.Resolution, Log: log,
		Inventory: inv, Via: func(r agents.ReadPlan) fleet.Agents { return client.Via(r) },
	}
	if !cfg.Standalone {
		a.fleet.Cache = fleet.NewCache(a.fleet, newest.Sampled)
	}
	shares, err := cfg.shares()
	if err != nil {
		return err
	}
	anyone := query.Policy{Anonymous: true, Namespaces: cfg.Namespaces, Shares: shares}
	callersOnly := query.Policy{Namespaces: cfg.Namespaces, Shares: shares}
	all, restricted := a.fleet.Scoped(anyone), a.fleet.Scoped(callersOnly)
	board := dashboard.New(dashboard.Config{Resolution: cfg.Resolution, Window: cfg.DashboardWindow, Namespaces: cfg.Namespaces, NoDebug: cfg.Standalone}, newest, all.Reserve(), reg)
	a.members, a.agents = members, client
	a.closers = []func(){client.Close, fan.Close, newest.Close, board.Close}

	// The check for an outage of the API server.
	peers := aggregatorClient{id, cfg.Agents.Dial}
	plane := a.newControlPlane(kube, peers)

	// The delivery of targets to agents, which is nil if scraping is off.
	scraping, err := a.newSender(&cfg, kube, recorder, plane)
	if err != nil {
		return err
	}
	if scraping != nil {
		cfg.PromQL.Scraped = scraping.Catalog()
	}

	// PromQL and the alerts, whose manager is nil if they are off.
	cfg.PromQL.Resolution, cfg.PromQL.Timeout, cfg.PromQL.Objects, cfg.PromQL.Memory = cfg.Resolution, cfg.Timeout, inv.Objects(kube.Objects), fan.Memory()
	cfg.PromQL.Retention = a.fleet.Retention
	cfg.PromQL.HistoryStart = a.fleet.HistoryStart
	cfg.PromQL.Nodes = func() int { return len(members.expected.Nodes()) }
	if rules != nil {
		cfg.PromQL.Recordings = alert.Recordings(cfg.Alerts, rules)
		cfg.PromQL.Journal = journal.New(history.Reader{Log: recorder})
	}
	evaluator := promql.New(cfg.PromQL, all, log)
	a.evaluator = evaluator

	// The placement of copies, the delivery of change logs to agents, and their handover between aggregators.
	keeper, err := placement.New(cfg.Placement, placement.Sources{Inventory: inv, Identity: id, Expected: members.expected.Nodes, Nodes: kube.Nodes}, log, reg)
	if err != nil {
		return err
	}
	changes := a.wireChanges(recorder, inv, keeper, id, peers)
	isRestoring := func() bool { return changes.handover.Ready() != nil || changes.archive.Restoring() }
	targetHistory := a.newTargetHistory(scraping, kube, recorder, isRestoring)
	limits := forecast.New(forecast.Config{
		Inventory: inv, Copies: cfg.Placement.Copies, Excluded: keeper.Excluded, ClusterFile: changes.archive.FileBytes, Memory: recorder.Fill,
	})

	ready := new(obs.Probes)
	canQuery := func() error { return errors.Join(members.search.err(), inv.Ready(), ready.Err()) }
	workloadsOf := func(source *fleet.Scoped) *workloads.Source {
		return &workloads.Source{Policy: source.Policy(), Fleet: source, Memory: fan.Memory(), Throttling: throttling.Reader{Fleet: source}, Nodes: kube.Objects, Objects: source}
	}
	trafficOf := func(source *fleet.Scoped) traffic.Inputs {
		in := traffic.Inputs{Objects: kube.Serving, Trusted: append([]string{monitor.SystemNamespace}, cfg.Alerts.Rules.TrustedNamespaces...), Shares: shares}
		if scraping != nil {
			in.Store = traffic.Evaluated{Evaluator: evaluator.WithFleet(source)}
		}
		return in
	}
	var checks *traffic.Checks
	var requests triage.Requests
	if scraping != nil {
		checks = traffic.NewChecks(traffic.Config{
			Inputs: trafficOf(all), Events: timeline.Source{Fleet: all}, Revisions: workloadsOf(all),
			Batch: evaluator.Batch, Metrics: scraping.Catalog().NamesByNamespace, Ready: canQuery, Log: log,
		})
		requests = checks
	}
	searches := &triage.Search{Batch: evaluator.Batch}
	alerting, err := a.wireAlerts(cfg, rules, silences, evaluator, kube, plane, changes.handover, checks, searches, canQuery)
	if err != nil {
		return err
	}

	// The protocols. The open routes have no authentication. The callers' routes return only the
	// data that the authenticated caller may see.
	open, callers, public := http.NewServeMux(), &routes{processors: cfg.processors}, http.NewServeMux()
	a.callers = callers
	replays := new(alerts.ReplayLimit)
	alertsFor := func(policy query.Policy) *alerts.Source {
		return alerting.source(cfg.Alerts, policy, evaluator.WithFleet(a.fleet.Scoped(policy)), replays, inv.Oldest)
	}
	v1 := func(policy query.Policy) http.Handler {
		source := a.fleet.Scoped(policy)
		objects := workloadsOf(source)
		growing := &trends.Source{Policy: policy, Evaluator: evaluator.WithFleet(source), Logs: source, Search: alerting.leaks}
		happened := timeline.Source{Fleet: source}
		served := &traffic.Source{Workloads: objects, Revisions: objects, Inputs: trafficOf(source)}
		wrong := &triage.Source{
			Fleet: source, Search: searches, Leaks: growing, Requests: requests, Alerts: alertsFor(policy), Resolution: cfg.Resolution, Timeout: cfg.Timeout,
			Allocatable: kube.Allocatable, Shortages: limits.Shortages, APIServer: plane.facts, Onsets: growing,
		}
		health := &overview.Source{Facts: wrong, Fleet: source}
		if scraping != nil {
			health.Traffic = traffic.NewCurrent(checks, served.Inputs)
		}
		return apiv1.New(apiv1.Config{
			Resolution: cfg.Resolution, Timeout: cfg.Timeout, Allocatable: kube.Allocatable, States: objects, Workloads: served, Rankings: objects, Trends: growing,
			Problems: wrong, Health: health,
			Sums: &namespaces.Source{Fleet: source, Memory: fan.Memory()}, Events: happened, Retention: inv.Retention, HistoryStart: a.fleet.HistoryStart,
			Capacities: &capacity.Source{Fleet: source, Memory: fan.Memory()},
		}, source)
	}
	callers.Handle("/api/v1/", v1(callersOnly))
	prom := prometheus.New(evaluator, alertsFor(anyone), reg)
	if scraping != nil {
		prom.SetScraping(scraping)
		prom.SetScrapeInterval(cfg.Scrape.Interval)
	}
	prom.AddTo(open)
	prom.WithFleet(restricted, alertsFor(callersOnly)).AddTo(callers)
	site := web.Config{Resolution: cfg.Resolution, Timeout: cfg.Timeout, States: kube.Objects != nil, Targets: scraping != nil}
	site.Cluster = cfg.Alerts.Labels["cluster"]
	page := web.New(site)
	page.AddTo(public, http.NotFoundHandler()) // a browser loads the page before it has a token

	// Readiness. An aggregator that has waited for a fleet and found none is ready to report that.
	ready.Add("roster", members.settled)
	if !cfg.Standalone {
		ready.Add("connections", client.Connected)
	}
	if kube.Direct != nil {
		ready.Add("kubelets", reader.Ready)
	}
	ready.Add("register", members.search.unlessAlone(inv.Ready))
	ready.Add("handover", changes.handover.Ready)
	ready.Add("cluster-log", changes.archive.Ready)
	if scraping != nil {
		ready.Add("targets", members.search.unlessAlone(targetsLoaded(kube.Discovery, scraping, targetHistory)))
	}

	// The services in Kubernetes: enrolment, the authenticated port and metrics.k8s.io.
	survey := newSurvey(members, peers, client)
	var services Services
	if kube.Services != nil {
		services, err = kube.Services(ctx, Backend{
			Snapshot: newest, Routes: &callers.ServeMux, Public: public, Survey: survey, Handover: changes.handover, APIServer: plane.monitor, Ready: ready, Listen: a.listen,
			Evaluator: evaluator, Router: a.fleet.Router, Targets: a.fleet.Targets,
			Settled: members.settled, InFleet: func() error { return errors.Join(members.inFleet(client.Connected), reader.Ready()) },
		})
		if err != nil {
			return err
		}
	}
	a.servers, a.work = services.Servers, append(services.Work, inv.Run)
	pages := append(services.Pages, inv.Page(), changes.page)
	a.work = append(a.work, changes.work...)
	if plane.monitor != nil {
		a.work = append(a.work, plane.monitor.Run)
	}
	a.work, pages = append(a.work, alerting.work...), append(pages, alerting.pages...)
	if scraping != nil {
		a.work = append(a.work, scraping.Run, targetHistory.Run, newFleetFeed(kube, members).run, checks.Failures.Run, checks.Rollouts.Run)
		pages = append(pages, scraping.Page())
	}
	if kube.Direct != nil {
		a.work, pages = append(a.work, reader.Run), append(pages, reader.Page())
	}

	a.work, pages = append(a.work, keeper.Run, newest.Run), append(pages, keeper.Page())

	slots := members.search.thenSlots(newest)
	if cache := a.fleet.Cache; cache != nil {
		a.work = append(a.work, func(ctx context.Context) { cache.Run(ctx, slots) })
	}

	if cfg.processors != nil {
		a.work = append(a.work, cfg.processors.Run)
	}

	// The sinks.
	if cfg.Export.Enabled {
		if err := a.wireExport(&cfg, version, all, kube, alerting, canQuery); err != nil {
			return err
		}
		pages = append(pages, a.exporter.Page())
	}
	from := sqlsink.Source{Fleet: all, Slots: slots, Resolution: cfg.Resolution, Timeout: cfg.Timeout}
	from.Register = func() *register.View { return inv.View().Register }
	sink := sqlsink.New(cfg.SQL, from, log, reg)
	if sink != nil {
		a.work, pages = append(a.work, sink.Run), append(pages, sink.Page())
	}
	if rules != nil {
		a.wireJournal(cfg.PromQL.Journal, cfg.Resolution, alerting, plane, sink, limits)
	}
	if rules != nil && services.Series != nil {
		cfg.PromQL.Journal.Add(services.Series)
	}

	// The plain HTTP servers.
	if apiPort != nil || cfg.Standalone {
		open.Handle("/api/v1/", v1(anyone))
		a.api = members.onceSettled(reader.Ready, apiHandler(open, page, board, ready))
		a.api = nopush.Before(withAllProcessors(cfg.processors, a.api))
	}
	if apiPort != nil {
		handler := a.withRelay(a.api, apiPort, plane, ready)
		if cfg.CheckHost {
			handler = obs.CheckHost(handler, checkHostRemedy)
		}
		a.servers = append(a.servers, obs.Server{
			Name: "api", Listener: apiPort, WriteTimeout: cfg.Timeout + apiWrite, MaxHeaderBytes: dashboard.MaxHeaderBytes,
			Handler: handler,
		})
	}
	if cfg.Standalone {
		return nil
	}
	debugPages := debugHandler(site, withAllProcessors(cfg.processors, open), survey, debug.Pages{
		Expected: agentNodes{members.expected, reader}, Roster: gossip.snapshot, Config: cli.Settings(cfg.flags), Node: nodePages(client), More: pages, //nolint:bodyclose // the debug handler closes it
		Fanout: func() any { return fan.Status() }, Snapshot: func() any { return newest.Status() },
	})
	a.servers = append(a.servers,
		obs.Server{Name: "debug", Listener: debugPort, Handler: obs.CheckHost(debugPages, obs.UseLocalhost)},
		obs.Server{Name: "metrics", Listener: metricsPort, Handler: metricsHandler(reg, services.Metrics, ready, log)},
	)
	compat := promcompat.NewServer(all, cfg.Resolution, cfg.Timeout, ready.Ready())
	compat.Handler = withAllProcessors(cfg.processors, compat.Handler)
	return a.serveCompat(ctx, cfg.Compat, compat)
}
