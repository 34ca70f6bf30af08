package promql

import (
	"errors"
	"iter"
	"time"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// DefaultMaxSamples is the default of [Config.MaxSamples]. It is an hour of 20,000 containers,
// and about 160 MB.
const DefaultMaxSamples = 5_000_000

// A Config holds the settings of PromQL. MaxSamples and Partial have flags. The caller sets the
// other fields.
type Config struct {
	// MaxSamples limits the samples of one query. Each takes 16 bytes, in two copies. The
	// default is [DefaultMaxSamples].
	MaxSamples int
	// Partial selects how missing nodes are reported: "allow" (the default) adds a warning to
	// the result, "deny" fails the query, and "min:0.99" fails it below that share of the nodes.
	Partial string

	// Resolution is the sampling interval.
	Resolution time.Duration
	// Timeout applies to queries that have no timeout of their own.
	Timeout time.Duration
	// Retention returns that of the agents. If it is nil, no query counts as long.
	Retention func() time.Duration
	// HistoryStart returns the time before which recording rules have no samples. It may be nil.
	HistoryStart func() time.Time
	// Nodes returns the size of the cluster, by which the work of trusted rules for a confined reader is charged. It may be nil.
	Nodes func() int
	// Memory is the budget of all queries and of the result cache.
	Memory *budget.Memory
	// Objects provides the nodes for the series about hardware. It may be nil.
	Objects interface {
		Nodes() iter.Seq[*hardware.Node]
	}
	// Recordings returns the users' current recording rules. It may be nil.
	Recordings func() *recording.Set
	// Journal provides ALERTS and Rollcall's own health. It may be nil.
	Journal *journal.Journal
	// Scraped is nil if scraping is off. Selectors then match no scraped series.
	Scraped Scraped
	// NoPushdown makes Prometheus' engine compute everything from raw reads. Tests compare results with it.
	NoPushdown bool
}

// Scraped describes what targets have recently had. *delivery.Catalog implements it.
type Scraped interface {
	catalog.Machines
	// Has reports whether a target has had a metric that may belong to a namespace, or to any if that is empty.
	Has(namespace, metric string) bool
	// HasFrom reports whether an accepted target has had a metric. A trusted target may have series of any namespace.
	HasFrom(metric string, accepts func(namespace string, trusted bool) bool) bool
	// JobsWith returns the sorted jobs that have served a metric, by namespace.
	JobsWith(metric string) map[string][]string
	// HasStateMetrics reports whether a trusted target has been a kube-state-metrics with families that Rollcall lacks.
	HasStateMetrics() bool
	// HasJob reports whether a target has had [targets.NodeExporter], or one of [targets.BuiltinJobs].
	HasJob(job string) bool
	// HasExporter reports whether a trusted target has been a node_exporter, with any job.
	HasExporter() bool
	// HasExporterOnNodes reports whether a pod has had the job [targets.NodeExporter].
	HasExporterOnNodes() bool
	// Metrics returns the metrics of some namespaces by name. The caller owns the map.
	Metrics(visible func(namespace string) bool) map[string]targets.Metric
}

// hasLongRetention reports whether there may be long queries.
func (c *Config) hasLongRetention() bool {
	return c.Retention != nil && query.IsLongRetention(c.Retention())
}

// AddFlags adds the flags of c to fs.
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	fs.IntVar(&c.MaxSamples, "promql-max-samples", DefaultMaxSamples, "samples that a PromQL query may hold, at 32 bytes each; --query-budget bounds all of its memory")
	fs.StringVar(&c.Partial, "promql-partial", "allow", "how to handle PromQL results with missing nodes: allow (add a warning), deny (return an error) or min:0.99 (return an error below that share of the nodes)")
}

// Validate checks the fields that have flags.
func (c *Config) Validate() error {
	if _, ok := coverage.ParseShare(c.Partial); !ok && c.Partial != "" {
		return errors.New("--promql-partial: it is not one of allow, deny, min:SHARE with a share from 0 to 1")
	}
	if c.MaxSamples < 0 {
		return errors.New("--promql-max-samples: it is negative")
	}
	return nil
}
