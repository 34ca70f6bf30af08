package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/api/dashboard"
	"github.com/rollcall-metrics/rollcall/aggregator/api/promcompat"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/export"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/sqlsink"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/tune"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

// Values of --expected-nodes.
const (
	FromKubernetes = "kubernetes" // needs a [Cluster]
	fromRoster     = "roster"
)

// checkHostRemedy ends the response to a request that --check-host refuses.
const checkHostRemedy = obs.UseLocalhost + "; behind a sidecar proxy, set --check-host=false (Helm value aggregator.checkHost)"

// A Config holds all settings of an aggregator. See [Config.AddFlags] for the defaults.
type Config struct {
	// Name identifies the aggregator. In Kubernetes it is the pod's name.
	Name string
	// Resolution is the sampling interval. It must equal the agents'.
	Resolution time.Duration
	// Namespaces lists the namespaces whose pods are served. If it is empty, all are served.
	Namespaces []string
	// Timeout applies to requests that have no timeout of their own.
	Timeout time.Duration
	// DashboardWindow is the time range of the Kubernetes Dashboard's graphs, from one slot to 24
	// h. If it is 0, [dashboard.DefaultWindow] applies.
	DashboardWindow time.Duration
	// Expected is the source of the nodes that should respond: "kubernetes", or "roster" for all
	// agents that are or were in the roster. If ExpectedFile is set, that file lists the nodes
	// instead.
	Expected, ExpectedFile string
	// The listen addresses have the form "host:port". DebugListen must be a loopback address.
	Listen, DebugListen, MetricsListen string
	// CheckHost protects Listen with [obs.CheckHost]. That also refuses the clients behind a sidecar, which
	// connects from loopback.
	CheckHost bool
	// Identity names the certificate's files. If Authority is set, the Cluster's [Authority]
	// provides the certificate instead.
	Identity  identity.Files
	Authority bool
	// Roster configures gossip. New sets its Name, Role, Version and Missing.
	Roster roster.Config
	Agents agents.Config
	Fanout fanout.Config
	// Placement configures the copies of each node's history.
	Placement placement.Config
	// StatesOff turns off the recording of the history of objects. [Cluster.Validate] may set it.
	StatesOff bool
	// StateBudget limits the history of objects in memory, in bytes. If it is 0, it follows the retention.
	StateBudget int
	// Standalone runs the aggregator without agents or other aggregators. It has no certificate, gossip,
	// copies or register, and no port other than Listen. Its nodes are those of [Connection.Direct].
	Standalone bool
	// Cluster provides the Kubernetes components. It may be nil.
	Cluster Cluster
	PromQL  promql.Config
	Compat  promcompat.Config
	SQL     sqlsink.Config
	Export  export.Config
	Alerts  alert.Config
	Scrape  ScrapeConfig

	// Gossip replaces memberlist, and Bind replaces [obs.Listen], unless they are nil. With these and the
	// dialers of Agents and Alerts, a simulation runs an aggregator without a network.
	Gossip Gossip
	Bind   func(ctx context.Context, flag, addr string) (net.Listener, error)

	flags      *pflag.FlagSet // for /debug/config
	scraper    scraperFlags
	processors *tune.Processors // nil unless the aggregator has its own process
}

// AddFlags adds the aggregator's flags, with defaults for a pod of a Deployment.
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	c.flags = fs
	fs.StringVar(&c.Name, "name", cli.Env("POD_NAME"), "name of this aggregator; from POD_NAME")
	timetext.DurationVar(fs, &c.Resolution, "metric-resolution", 15*time.Second, "sampling interval; must equal the agents'")
	fs.StringSliceVar(&c.Namespaces, "namespaces", nil, "serve pods of these namespaces only; all if empty")
	timetext.DurationVar(fs, &c.DashboardWindow, "dashboard-window", dashboard.DefaultWindow, "time range of the Kubernetes Dashboard's graphs")
	fs.StringVar(&c.Expected, "expected-nodes", fromRoster, `source of the nodes that should respond: "kubernetes" (all nodes where --agent-daemonset can run) or "roster" (all agents that are or were in the roster)`)
	fs.StringVar(&c.ExpectedFile, "expected-nodes-file", "", "file that lists the nodes that should respond, one per line, as kubectl get nodes -o name prints them, each optionally followed by an address; reloaded when it changes")

	fs.StringVar(&c.Listen, "listen", ":8000", "address of /api/v1, /healthz and /readyz (plain HTTP); has no authentication; off if empty")
	fs.BoolVar(&c.CheckHost, "check-host", false, "at --listen, refuse requests from loopback whose Host is neither localhost nor an IP address, so that websites cannot read a forwarded port; leave it off behind a sidecar proxy")
	fs.StringVar(&c.DebugListen, "debug-listen", "127.0.0.1:9811", "loopback address of /debug")
	fs.StringVar(&c.MetricsListen, "metrics-listen", ":9812", "address of /metrics")
	timetext.DurationVar(fs, &c.Timeout, "request-timeout", 5*time.Second, "timeout of a request that sets none; at least 2m applies to a query of more than 26 hours of history")
	timetext.DurationVar(fs, &c.Fanout.NodeTimeout, "node-timeout", 1500*time.Millisecond, "how long the request to one node may make no progress; a query with a long timeout allows more")
	fs.IntVar(&c.Fanout.InFlight, "in-flight", 256, "maximum number of nodes that one query contacts at a time")
	fs.Int64Var(&c.Agents.NodeBudget, "node-budget", agents.DefaultNodeBudget, "maximum size of one node's response, in bytes; for a query of more than 26 hours of history, per day; eight times as much for scraped series")
	fs.Int64Var(&c.Fanout.QueryBudget, "query-budget", fanout.DefaultQueryBudget, "maximum total size of the responses to one query, and maximum memory of one PromQL query, in bytes")
	fs.Int64Var(&c.Fanout.ProcessBudget, "process-budget", 0, "maximum total size of the responses to all concurrent queries, in bytes; 0 means 512 MiB or a quarter of the memory limit (GOMEMLIMIT, or the container's), whichever is less")
	fs.IntVar(&c.StateBudget, "state-budget", 0, "maximum memory for the history of workloads and other objects without a node, in bytes; the history of alerts takes up to an eighth more; 0 means 64 MiB for each day of the agents' retention, up to 512 MiB or a fifth of GOMEMLIMIT, and at least 64 MiB")
	fs.Bool("net-http", false, "has no effect; accepted for compatibility")
	if c.Cluster != nil {
		c.Cluster.AddFlags(fs)
	}
	c.Placement.AddFlags(fs)
	c.PromQL.AddFlags(fs)
	c.Compat.AddFlags(fs)
	c.SQL.AddFlags(fs)
	c.Export.AddFlags(fs)
	c.Alerts.AddFlags(fs)
	c.Scrape.addFlags(fs)
	c.Identity.AddFlags(fs)
	c.Roster.AddFlags(fs)
	c.scraper.addFlags(fs)
}

// Validate checks the settings. Its errors name the flags.
func (c *Config) Validate() error {
	c.complete("")
	var errs []error
	if c.Cluster != nil {
		errs = append(errs, c.Cluster.Validate(c))
	}
	errs = append(errs, c.Placement.Validate(), c.PromQL.Validate(), c.Alerts.Validate(), c.Scrape.validate(), c.Export.Validate(), c.validateDashboard())
	if _, err := c.shares(); err != nil {
		errs = append(errs, err)
	}
	if !c.Standalone {
		errs = append(errs, c.validateIdentity(), obs.RequireLoopback("--debug-listen", c.DebugListen))
	}
	if c.Expected != fromRoster && c.Expected != FromKubernetes {
		errs = append(errs, fmt.Errorf("--expected-nodes %q is neither %s nor %s", c.Expected, FromKubernetes, fromRoster))
	}
	if c.Name == "" {
		errs = append(errs, errors.New("--name is required; in Kubernetes set POD_NAME"))
	} else if !c.Standalone {
		errs = append(errs, c.Roster.Validate())
	}
	if err := model.ValidateResolution(c.Resolution); err != nil {
		errs = append(errs, fmt.Errorf("--metric-resolution: %w; it must equal the agents' value, which is 15s by default", err))
	}
	for flag, d := range map[string]time.Duration{"--request-timeout": c.Timeout, "--node-timeout": c.Fanout.NodeTimeout} {
		if d <= 0 {
			errs = append(errs, fmt.Errorf("%s %v is not positive", flag, d))
		}
	}
	for flag, n := range map[string]int64{"--in-flight": int64(c.Fanout.InFlight), "--node-budget": c.Agents.NodeBudget, "--query-budget": c.Fanout.QueryBudget} {
		if n <= 0 {
			errs = append(errs, fmt.Errorf("%s %d is not positive", flag, n))
		}
	}
	if c.StateBudget < 0 {
		errs = append(errs, fmt.Errorf("--state-budget %d is negative", c.StateBudget))
	}
	if c.Fanout.ProcessBudget < 0 {
		errs = append(errs, fmt.Errorf("--process-budget %d is negative", c.Fanout.ProcessBudget))
	}
	return errors.Join(errs...)
}

func (c *Config) validateIdentity() error {
	if c.Authority {
		return nil
	}
	if err := c.Identity.Validate(); err != nil {
		return fmt.Errorf("%w; or issue them, see --authority", err)
	}
	return nil
}

// complete sets the fields that are derived from other settings.
func (c *Config) complete(version string) {
	c.Expected = cmp.Or(c.Expected, fromRoster)
	if c.Bind == nil {
		c.Bind = obs.Listen
	}
	c.Agents.Resolution = c.Resolution
	c.Alerts.Rules.Scrapes = c.Scrape.Enabled
	c.applyScraperFlags()
	c.Roster.Name, c.Roster.Role, c.Roster.Version = c.Name, identity.Aggregator, version
}
