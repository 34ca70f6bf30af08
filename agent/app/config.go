package app

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/agent/collect/node"
	"github.com/rollcall-metrics/rollcall/agent/holder"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/agent/scraper"
	"github.com/rollcall-metrics/rollcall/agent/series"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/member/enrol"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

// minSeriesDisk is the smallest --max-series-disk, in bytes. It holds a few blocks of a full node.
const minSeriesDisk = 1 << 20

// A Config holds the agent's settings. [Config.AddFlags] binds them to flags.
type Config struct {
	// Node is the node's name (--node-name).
	Node string
	// Resolution is the sampling interval (--metric-resolution). Duration is the retention, counted
	// in sampled time (--metric-duration).
	Resolution, Duration time.Duration
	// Namespaces restricts sampling to the pods of these namespaces. Empty means all.
	Namespaces []string
	// DataDir is the ring's directory. MaxDisk limits its size, in bytes.
	DataDir string
	MaxDisk int64
	// BlockFormat is [ring.Config.Format].
	BlockFormat chunk.Format
	// SyncWrites syncs each write, except those of copies.
	SyncWrites bool
	// MaxCopiesDisk limits the copies of other nodes' history in DataDir, in bytes. It is in addition
	// to MaxDisk.
	MaxCopiesDisk int64
	// MaxSeriesDisk limits the node's labelled series in DataDir, in bytes. It is in addition to MaxDisk.
	MaxSeriesDisk int64
	// StopTimeout limits how long a stopping agent waits for other agents to fetch its data. Zero means the default.
	StopTimeout time.Duration
	// Collect chooses the sources of labelled series. Its Node and Namespaces are set from those above.
	Collect collect.Config
	// Scrape configures the scraping of pods.
	Scrape scraper.Config
	// NodeFiles names the directories of the sources proc and host.
	NodeFiles node.Dirs
	// Kubelet configures the kubelet client. Its Node is set from Node.
	Kubelet kubelet.Config
	// RemoteWrite configures remote write, which is on if its URL is set. Validate ignores it,
	// because its errors must not stop sampling.
	RemoteWrite remotewrite.Config
	// KubePrometheusLabels adds the labels that kube-prometheus selects, in /metrics/resource
	// and in remote write.
	KubePrometheusLabels bool
	// Listen addresses, as "host:port". LocalListen must be a loopback address.
	PeerListen, LocalListen, MetricsListen string
	// Identity names the agent's certificate files. With Enrol, only the CA is set.
	Identity identity.Files
	// Enrol configures enrolment, which is on if its Address is set.
	Enrol enrol.Config
	// Roster configures gossip. New sets its Name, Role, PeerPort and Version.
	Roster roster.Config

	// WrapListener, if not nil, wraps each listener. Tests use it to inject network faults.
	WrapListener func(net.Listener) net.Listener
	// ExtraSources are read whatever Collect lists. Each replaces the built-in source of its name. Test
	// fleets use them.
	ExtraSources []collect.Source

	flags *pflag.FlagSet // for /debug/config
}

// AddFlags adds the agent's flags, with defaults for a pod of a DaemonSet.
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	c.flags = fs
	fs.StringVar(&c.Node, "node-name", cli.Env("NODE_NAME"), "name of the node; from NODE_NAME")
	timetext.DurationVar(fs, &c.Resolution, "metric-resolution", 15*time.Second, "sampling interval; must divide 15m")
	timetext.DurationVar(fs, &c.Duration, "metric-duration", 24*time.Hour, "minimum retention of the history")
	fs.StringSliceVar(&c.Namespaces, "namespaces", nil, "sample only the pods of these namespaces; all if empty")
	fs.StringVar(&c.DataDir, "data-dir", "/var/lib/rollcall", "directory of the history")
	c.MaxDisk = ring.DefaultMaxDisk
	fs.Var((*cli.Bytes)(&c.MaxDisk), "max-disk", "size limit of the node's samples; its change log may take a quarter of this in addition; the oldest history is deleted to stay within the limits")
	fs.Uint8Var((*uint8)(&c.BlockFormat), "block-format", uint8(chunk.Columns), "format of the stored samples; 1 rewrites them at the start, for a rollback to release 0.4 or earlier, and makes queries slower")
	fs.BoolVar(&c.SyncWrites, "sync-writes", false, "sync each write to disk instead of each block; a power loss then takes no more than a crash, but the disk wears faster")
	c.MaxCopiesDisk = holder.DefaultBudget
	fs.Var((*cli.Bytes)(&c.MaxCopiesDisk), "max-copies-disk", "size limit of the copies of other nodes' history, in addition to --max-disk; copies are stored only if aggregators order them")
	c.MaxSeriesDisk = series.DefaultBudget
	fs.Var((*cli.Bytes)(&c.MaxSeriesDisk), "max-series-disk", "size limit of the series from --sources and --scrape, in addition to --max-disk; the oldest are deleted to stay within it")
	timetext.DurationVar(fs, &c.StopTimeout, "stop-timeout", holder.DefaultStopTimeout, "how long a stopping agent may keep running until other agents have its history and its copies; the pod's termination grace period must be 12s longer; 0 means the default")
	c.Collect.AddFlags(fs)
	c.Scrape.AddFlags(fs)
	c.NodeFiles.AddFlags(fs)

	fs.StringVar(&c.Kubelet.Address, "kubelet-address", cli.Env("HOST_IP"), "IP address of the kubelet; from HOST_IP")
	fs.IntVar(&c.Kubelet.Port, "kubelet-port", 10250, "port of the kubelet")
	fs.StringVar(&c.Kubelet.CAFile, "kubelet-certificate-authority", "", "CA of the kubelet's certificate, PEM; the cluster's if empty")
	fs.BoolVar(&c.Kubelet.InsecureTLS, "kubelet-insecure-tls", false, "do not verify the kubelet's certificate; any server at its address then receives the token")
	fs.StringVar(&c.Kubelet.ClientCert, "kubelet-client-certificate", "", "client certificate for the kubelet, PEM")
	fs.StringVar(&c.Kubelet.ClientKey, "kubelet-client-key", "", "key of the client certificate, PEM")
	fs.StringVar(&c.Kubelet.TokenFile, "kubelet-token-file", "", "bearer token for the kubelet; the service account's if empty")
	timetext.DurationVar(fs, &c.Kubelet.Timeout, "kubelet-request-timeout", 10*time.Second, "timeout of a request to the kubelet; never longer than a slot")
	c.Kubelet.MaxBody = kubelet.DefaultMaxBody
	fs.Var((*cli.Bytes)(&c.Kubelet.MaxBody), "kubelet-max-body", "size limit of a kubelet response, which is held in memory")

	fs.StringVar(&c.PeerListen, "peer-listen", ":9810", "address of the peer API, for aggregators (mutual TLS)")
	fs.StringVar(&c.LocalListen, "local-listen", "127.0.0.1:9811", "loopback address of /api/v1 and /debug of this node")
	fs.StringVar(&c.MetricsListen, "metrics-listen", ":9812", "address of /metrics, /metrics/resource, /livez and /readyz")
	fs.BoolVar(&c.KubePrometheusLabels, "kube-prometheus-labels", false, `add the labels that the rules of kube-prometheus select (job="kubelet", metrics_path, instance, image) in /metrics/resource and in remote write`)
	c.RemoteWrite.AddFlags(fs)
	c.Identity.AddFlags(fs)
	c.Enrol.AddFlags(fs)
	c.Roster.AddFlags(fs)
}

// Validate reports all invalid settings by their flag names.
func (c *Config) Validate() error {
	c.complete("")
	errs := []error{c.validateIdentity(), c.Kubelet.Validate(), c.Collect.Validate(), c.Scrape.Validate(), obs.RequireLoopback("--local-listen", c.LocalListen)}
	if c.Node != "" && !identity.ValidName(c.Node) {
		errs = append(errs, fmt.Errorf("--node-name %q is not a valid node name", c.Node))
	}
	if err := model.ValidateResolution(c.Resolution); err != nil {
		errs = append(errs, fmt.Errorf("--metric-resolution: %w", err))
	}
	if c.Duration < model.BlockSeconds*time.Second {
		errs = append(errs, fmt.Errorf("--metric-duration %v is shorter than a block, 15m", c.Duration))
	}
	if c.StopTimeout < 0 {
		errs = append(errs, fmt.Errorf("--stop-timeout %v is negative", c.StopTimeout))
	}
	if c.DataDir == "" {
		errs = append(errs, errors.New("--data-dir is empty"))
	}
	if c.BlockFormat > chunk.Columns {
		errs = append(errs, fmt.Errorf("--block-format %d is neither 1 nor 2", c.BlockFormat))
	}
	if c.MaxDisk < ring.MinMaxDisk {
		errs = append(errs, fmt.Errorf("--max-disk %v is less than %v", cli.Bytes(c.MaxDisk), cli.Bytes(ring.MinMaxDisk)))
	}
	if (len(c.Collect.Sources) > 0 || c.Scrape.Enabled) && c.MaxSeriesDisk < minSeriesDisk {
		errs = append(errs, fmt.Errorf("--max-series-disk %v is less than %v", cli.Bytes(c.MaxSeriesDisk), cli.Bytes(minSeriesDisk)))
	}
	if c.Roster.PeerPort == 0 {
		errs = append(errs, fmt.Errorf("--peer-listen %q has no port to advertise to other members", c.PeerListen))
	} else if c.Node != "" {
		errs = append(errs, c.Roster.Validate())
	}
	return errors.Join(errs...)
}

func (c *Config) validateIdentity() error {
	if c.Enrol.Address == "" {
		if err := c.Identity.Validate(); err != nil {
			return fmt.Errorf("%w; or let an aggregator issue them, see --enrol", err)
		}
		return nil
	}
	if c.Identity.Cert != "" || c.Identity.Key != "" {
		return errors.New("--enrol and --tls-cert-file or --tls-key-file exclude each other")
	}
	if c.Roster.KeyFile == "" {
		return errors.New("--enrol needs --gossip-key-file, which an aggregator publishes, too")
	}
	return c.Enrol.Validate()
}

// complete sets the fields that derive from other settings.
func (c *Config) complete(version string) {
	c.Namespaces = cli.TrimItems(c.Namespaces)
	c.Kubelet.Node = c.Node
	c.Collect.Node, c.Collect.Namespaces = c.Node, c.Namespaces
	c.Enrol.CAFile = c.Identity.CA
	c.Roster.Name, c.Roster.Role, c.Roster.Version = c.Node, identity.Agent, version
	c.Roster.Capabilities = holder.Capabilities
	if c.Scrape.Enabled {
		c.Roster.Capabilities |= roster.CanScrapeRemote
	}
	if c.RemoteWrite.Enabled() {
		c.Roster.Capabilities |= roster.CanReportRemoteWrite
	}
	if _, port, err := net.SplitHostPort(c.PeerListen); err == nil {
		n, _ := strconv.ParseUint(port, 10, 16)
		c.Roster.PeerPort = uint16(n)
	}
}
