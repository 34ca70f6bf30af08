package app

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/api/dashboard"
	"github.com/rollcall-metrics/rollcall/aggregator/api/debug"
	"github.com/rollcall-metrics/rollcall/aggregator/api/nopush"
	"github.com/rollcall-metrics/rollcall/aggregator/api/promcompat"
	"github.com/rollcall-metrics/rollcall/aggregator/api/prometheus"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/web"
)

// wireRoutes constructs the protocols. The open routes have no authentication. The callers' routes return only the
// data that the authenticated caller may see.
func (w *wiring) wireRoutes(context.Context) error {
	cfg := &w.cfg
	w.open = http.NewServeMux()
	w.callers = &routes{processors: cfg.processors}
	w.callers.Handle("/api/v1/", w.reports(w.restricted))

	prom := prometheus.New(w.evaluator, w.alerts(w.all), w.registry)
	if w.scraping != nil {
		prom.SetScraping(w.scraping)
		prom.SetScrapeInterval(cfg.Scrape.Interval)
	}
	prom.AddTo(w.open)
	prom.WithFleet(w.restricted, w.alerts(w.restricted)).AddTo(w.callers)

	board := dashboard.Config{Resolution: cfg.Resolution, Window: cfg.DashboardWindow, Namespaces: cfg.Namespaces, NoDebug: cfg.Standalone}
	w.dashboard = dashboard.New(board, w.snapshot, w.all.Reserve(), w.registry)
	w.closers = append(w.closers, w.dashboard.Close)

	w.page = web.New(w.site())
	w.public = http.NewServeMux()
	w.page.AddTo(w.public, http.NotFoundHandler()) // a browser loads the page before it has a token
	if cfg.processors != nil {
		w.run(cfg.processors.Run)
	}
	return nil
}

// site returns the configuration of the page.
func (w *wiring) site() web.Config {
	return web.Config{
		Resolution: w.cfg.Resolution, Timeout: w.cfg.Timeout, States: w.kube.Objects != nil, Targets: w.scraping != nil,
		Cluster: w.cfg.Alerts.Labels["cluster"],
	}
}

// wireReadiness adds the conditions of readiness. An aggregator that has waited for a fleet and found none is ready to report that.
func (w *wiring) wireReadiness(context.Context) error {
	search := w.members.search
	w.ready.Add("roster", w.members.settled)
	if !w.cfg.Standalone {
		w.ready.Add("connections", w.agents.Connected)
	}
	if w.kube.Direct != nil {
		w.ready.Add("kubelets", w.kubelets.Ready)
	}
	w.ready.Add("register", search.unlessAlone(w.inventory.Ready))
	w.ready.Add("handover", w.changes.handover.Ready)
	w.ready.Add("cluster-log", w.changes.archive.Ready)
	if w.scraping != nil {
		w.ready.Add("targets", search.unlessAlone(targetsLoaded(w.kube.Discovery, w.scraping, w.targets)))
	}
	return nil
}

// wireServices constructs the servers that need Kubernetes.
func (w *wiring) wireServices(ctx context.Context) (err error) {
	w.survey = newSurvey(w.members, w.peers, w.agents)
	if w.kube.Services == nil {
		return nil
	}
	w.services, err = w.kube.Services(ctx, Backend{
		Snapshot: w.snapshot, Routes: &w.callers.ServeMux, Public: w.public, Survey: w.survey, Handover: w.changes.handover, APIServer: w.plane.monitor,
		Ready: w.ready, Listen: w.listen, Evaluator: w.evaluator, Router: w.fleet.Router, Targets: w.fleet.Targets, Settled: w.members.settled,
		InFleet: func() error { return errors.Join(w.members.inFleet(w.agents.Connected), w.kubelets.Ready()) },
	})
	w.servers = append(w.servers, w.services.Servers...)
	w.run(w.services.Work...)
	w.pages = slices.Concat(w.services.Pages, w.pages)
	return err
}

// wireServers constructs the plain HTTP servers.
func (w *wiring) wireServers(ctx context.Context) error {
	cfg := &w.cfg
	if w.apiPort != nil || cfg.Standalone {
		w.open.Handle("/api/v1/", w.reports(w.all))
		w.api = w.members.onceSettled(w.kubelets.Ready, apiHandler(w.open, w.page, w.dashboard, w.ready))
		w.api = nopush.Before(withAllProcessors(cfg.processors, w.api))
	}
	if w.apiPort != nil {
		w.servers = append(w.servers, w.apiServer())
	}
	if cfg.Standalone {
		return nil
	}
	metrics := obs.Server{Name: "metrics", Listener: w.metricsPort, Handler: metricsHandler(w.registry, w.services.Metrics, w.ready, w.log)}
	w.servers = append(w.servers, w.debugServer(), metrics)
	compat := promcompat.NewServer(w.all, cfg.Resolution, cfg.Timeout, w.ready.Ready())
	compat.Handler = withAllProcessors(cfg.processors, compat.Handler)
	return w.serveCompat(ctx, cfg.Compat, compat)
}

func (w *wiring) apiServer() obs.Server {
	handler := w.withRelay(w.api, w.apiPort, w.plane, w.ready)
	if w.cfg.CheckHost {
		handler = obs.CheckHost(handler, checkHostRemedy)
	}
	return obs.Server{Name: "api", Listener: w.apiPort, WriteTimeout: w.cfg.Timeout + apiWrite, MaxHeaderBytes: dashboard.MaxHeaderBytes, Handler: handler}
}

func (w *wiring) debugServer() obs.Server {
	handler := debugHandler(w.site(), withAllProcessors(w.cfg.processors, w.open), w.survey, debug.Pages{
		Expected: agentNodes{w.members.expected, w.kubelets},
		Roster:   w.members.gossip.snapshot,
		Config:   cli.Settings(w.cfg.flags),
		Node:     nodePages(w.agents), //nolint:bodyclose // the debug handler closes it
		Fanout:   func() any { return w.fanout.Status() },
		Snapshot: func() any { return w.snapshot.Status() },
		More:     w.pages,
	})
	return obs.Server{Name: "debug", Listener: w.debugPort, Handler: obs.CheckHost(handler, obs.UseLocalhost)}
}
