package app

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/api/debug"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/direct"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/missed"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A Cluster provides the components that need a Kubernetes client or server. Package cluster
// implements it for real clusters, and the demo has a stand-in.
type Cluster interface {
	// AddFlags adds the cluster's flags to fs.
	AddFlags(fs *pflag.FlagSet)
	// Validate checks those flags, and its errors name them. It runs before c is validated, and
	// sets c.Authority and c.Roster.PeerPort if the aggregator issues certificates.
	Validate(c *Config) error
	// Connect constructs the clients and watches of one aggregator. It starts nothing.
	Connect(Env) (Connection, error)
}

// Env holds the components that exist before the query path.
type Env struct {
	Config   Config
	Version  string
	Log      *slog.Logger
	Registry *prometheus.Registry
	// Identity holds the certificate. If Config.Authority is set, it is empty at first.
	Identity *identity.Source
	// Roster returns the current roster, which is empty until the aggregator has joined.
	Roster func() *roster.Snapshot
	// Recorder takes the changes of the watched objects.
	Recorder *changelog.Recorder
	// Rules takes the PrometheusRule objects, and Silences the silences of all objects. Both are nil if alerts are off.
	Rules    *rule.Loader
	Silences *silence.Index
}

// A Connection holds the data sources of a [Cluster]. Each field may be nil.
type Connection struct {
	// Expected lists the nodes that should respond, in place of the roster.
	Expected debug.Expected
	// Listed reports whether the API server has listed the nodes of Expected.
	Listed func() bool
	// Direct selects the kubelets that the aggregator reads itself. Expected must not list their nodes
	// as expected; it may list them as unsupported.
	Direct *direct.Config
	// Objects lists the hardware of the cluster's nodes.
	Objects hardware.Source
	// NodesChanged returns a channel that is closed at the next change of Expected, Objects or the nodes of Direct.
	// Without it, the first two are polled, and the nodes of Direct must not change.
	NodesChanged func() <-chan struct{}
	// Nodes has the zones, ages and states by which copies are placed. Without it, all agents of
	// expected nodes are alike.
	Nodes *placement.Nodes
	// Register stores the register of nodes for all aggregators.
	Register sharedstate.Store
	// AlertStates stores the pending and firing alerts for all aggregators, and Notifications stores
	// which messages they have sent.
	AlertStates, Notifications sharedstate.Store
	// Export stores which aggregator exports, and how far it is.
	Export sharedstate.Store
	// PodLocations records where the pods of each namespace have run.
	PodLocations fleet.PodLocations
	// Discovery has the targets of each node, and is required if Config.Scrape is enabled. Services must run it.
	// ScrapeToken returns the token for the targets that need one.
	Discovery   *discovery.Discovery
	ScrapeToken func(context.Context) (targets.Token, error)
	// Serving describes how workloads receive requests. It is set with Discovery.
	Serving *serving.Index
	// Allocatable returns the resources that a node offers to pods.
	Allocatable func(node string) model.Resources
	// CheckAPIServer returns an error if the API server does not respond, or is not ready. FailingWatches must be set with
	// it, and returns the resources that cannot be watched, each with the time since which that is so.
	CheckAPIServer func(context.Context) error
	FailingWatches func() map[string]time.Time
	// CheckWrite is as [apiserver.Config.Write]. An aggregator that is standalone does not call it.
	CheckWrite func(context.Context) error
	// Authority installs certificates in Env.Identity. It is required if Config.Authority is set.
	Authority Authority
	// Services constructs the cluster's servers once the query path exists. It opens files and
	// listeners, so that their errors end the start, but it starts nothing.
	Services func(context.Context, Backend) (Services, error)
}

// An Authority provides the aggregator's certificate and the gossip keys.
type Authority interface {
	// Ready is closed once both are available.
	Ready() <-chan struct{}
	// Err returns the reason why they are not available, or nil.
	Err() error
	GossipKeys() ([][]byte, error)
}

// A Backend holds the components that the servers of a [Cluster] use.
type Backend struct {
	// Snapshot holds the newest values of all nodes.
	Snapshot *snapshot.Snapshot
	// Evaluator may read all namespaces. Router and Targets are nil if scraping is off.
	Evaluator *promql.Evaluator
	Router    *routing.Router
	Targets   missed.TargetHistory
	// Routes require a [query.Caller] in each request's context, and return only the data that
	// this caller may see. Public routes return no data of the cluster, and need no caller.
	Routes, Public *http.ServeMux
	// Survey reports the gossip keys of the members.
	Survey *debug.Survey
	// Handover must be served at [changelog.HandoverPath] on Config.Roster.PeerPort, if that is set. So must APIServer,
	// at [apiserver.Path], if the connection has CheckAPIServer. The server must verify the certificates of clients.
	Handover, APIServer http.Handler
	// Settled returns an error while the aggregator is still waiting for other members. InFleet
	// also returns one until an agent has been found, the first connections to agents have been
	// attempted, and the kubelets of Connection.Direct have been read.
	Settled, InFleet func() error
	// Ready holds the checks of /readyz.
	Ready *obs.Probes
	// Listen opens a listener that is closed if the aggregator never runs. Errors name the flag.
	Listen func(ctx context.Context, flag, addr string) (net.Listener, error)
}

// Services are the servers and background tasks of a [Cluster].
type Services struct {
	// Servers serve until the aggregator has left the roster.
	Servers []obs.Server
	// Work runs, each function in its own goroutine, until the context ends.
	Work []func(context.Context)
	// Pages are added to /debug.
	Pages []obs.Page
	// Series supplies series about their health to PromQL. It may be nil.
	Series journal.Supplier
	// Metrics replaces Env.Registry as the source of /metrics. It may be nil.
	Metrics prometheus.Gatherer
}
