package app

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/api/dashboard"
	"github.com/rollcall-metrics/rollcall/aggregator/api/debug"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/forecast"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/direct"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/report/growth"
	"github.com/rollcall-metrics/rollcall/aggregator/report/problem"
	"github.com/rollcall-metrics/rollcall/aggregator/requests"
	"github.com/rollcall-metrics/rollcall/aggregator/running"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/delivery"
	targethistory "github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/senders"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/sqlsink"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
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
	w := &wiring{Aggregator: a, cfg: cfg, version: version, ready: new(obs.Probes)}
	if err := w.wire(ctx); err != nil {
		return nil, errors.Join(err, a.Close())
	}
	return a, nil
}

// wire constructs the parts of an aggregator. While it is constructed, each part uses only those before it.
func (w *wiring) wire(ctx context.Context) error {
	for _, step := range []func(context.Context) error{
		w.wirePorts,      // the identity and the main listeners
		w.wireMembership, // Kubernetes and gossip: the nodes that should respond, and where their agents are
		w.wireFleet,      // the query path, from the planner to the agents
		w.wireScraping,   // the delivery of targets to agents
		w.wirePromQL,     // the evaluator
		w.wireCopies,     // the placement of copies, and the delivery of change logs
		w.wireChecks,     // the searches that run in the background, and the alerts
		w.wireRoutes,     // /api/v1, the Prometheus API, the Dashboard and the page
		w.wireReadiness,  // /readyz
		w.wireServices,   // enrolment, the authenticated port and metrics.k8s.io
		w.wireSinks,      // the export and the SQL database
		w.wireHealth,     // Rollcall's own health, as series for alerts
		w.wireServers,    // the plain HTTP servers
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// A wiring holds the parts of an aggregator while they are constructed. Its fields are grouped by the step that sets them.
type wiring struct {
	*Aggregator
	cfg     Config
	version string
	ready   *obs.Probes
	pages   []obs.Page // of /debug

	identity                        *identity.Source
	apiPort, debugPort, metricsPort net.Listener // nil if off

	kube     Connection
	recorder *changelog.Recorder
	rules    *rule.Loader   // nil if alerts are off
	silences *silence.Index // nil if alerts are off
	peers    aggregatorClient
	plane    controlPlane

	kubelets  *direct.Reader
	fanout    *fanout.Fanout
	snapshot  *snapshot.Snapshot
	inventory *inventory.Inventory
	senders   *senders.Tracker
	// all is the fleet for requests without authentication, and restricted for requests to the authenticated port.
	all, restricted *fleet.Scoped

	scraping *delivery.Sender // nil if scraping is off

	changes  changes
	targets  *targethistory.History // nil if scraping is off
	forecast *forecast.Forecast

	requests *requests.Checks // nil if scraping is off
	running  *running.Monitor
	searches *problem.Search
	leaks    *growth.LeakSearch
	alerting alerting
	replays  alerts.ReplayLimit // shared by all ports

	open, public *http.ServeMux // the routes of --listen, and those of the authenticated port that need no token
	page         *web.Page
	dashboard    *dashboard.Handler

	survey   *debug.Survey
	services Services

	sql *sqlsink.Sink // nil if it is off
}

// run adds functions that run in the background, each in its own goroutine.
func (w *wiring) run(work ...func(context.Context)) { w.work = append(w.work, work...) }

// canQuery returns an error while a background query would lack nodes only because the aggregator is new.
func (w *wiring) canQuery() error {
	return errors.Join(w.members.search.err(), w.inventory.Ready(), w.ready.Err())
}
