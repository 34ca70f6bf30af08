package scraper

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net"
	"net/netip"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// DefaultMaxSeries is the default limit of a node's scraped series.
	DefaultMaxSeries = 50_000
	// maxMaxSeries leaves room in a block of the store for the series that end.
	maxMaxSeries = 70_000
)

// A Config holds the settings of a [Scraper].
type Config struct {
	// Enabled turns scraping on (--scrape).
	Enabled bool
	// MaxSeries limits the node's series. Zero means the default.
	MaxSeries int
	// MaxNamespaceSeries limits the confined series of each namespace on the node. Zero means no limit of its own.
	MaxNamespaceSeries int
	// Dial connects to a target. Nil means TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Lookup returns the addresses of a remote target. Nil means the system's resolver.
	Lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// AddFlags adds the flags of scraping.
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	fs.BoolVar(&c.Enabled, "scrape", false, "scrape the targets that aggregators assign to this node; their series count towards --max-series-disk")
	fs.IntVar(&c.MaxSeries, "scrape-max-series", DefaultMaxSeries, "limit of the scraped series on this node; beyond it, the largest target of the largest namespace fails")
	fs.IntVar(&c.MaxNamespaceSeries, "scrape-max-namespace-series", 0, "limit of the scraped series of each untrusted namespace on this node; 0 lets a namespace use what is free")
}

// Validate reports all invalid settings by their flag names.
func (c *Config) Validate() error {
	check := func(flag string, n int) error {
		if n < 0 || n > maxMaxSeries {
			return fmt.Errorf("%s %d is not between 0 and %d", flag, n, maxMaxSeries)
		}
		return nil
	}
	return errors.Join(check("--scrape-max-series", c.MaxSeries), check("--scrape-max-namespace-series", c.MaxNamespaceSeries))
}

// An Env describes the agent, and holds the scraper's collaborators.
type Env struct {
	// Namespaces, if not empty, are the only ones whose pods are scraped.
	Namespaces []string
	// Dir is the agent's data directory. FS is its file system; nil means that of the machine.
	Dir   string
	FS    vfs.FS
	Store Store
	// Latest returns the kubelet's newest summary and its slot, in Unix seconds.
	Latest func() (slot int64, summary model.Scrape, ok bool)
	// Series has the node's stored series, which show the scrapes that a restart has missed. It may be nil.
	Series SeriesReader
	// DiskIsShort reports whether the disk space for series will not last for the retention. It must not wait for the
	// disk. It may be nil.
	DiskIsShort func() bool
}

// A SeriesReader is the part of [labelled.Reader] that a scraper needs.
type SeriesReader interface {
	Select(ctx context.Context, start, end int64, matchers []*labels.Matcher) iter.Seq2[labelled.Series, error]
}

// A Store stores scraped series. *series.Store implements it. Its methods must be safe for concurrent use, and must
// not wait for the disk.
type Store interface {
	Append(labelled.Batch)
	AddScraped(at time.Time, samples []labelled.Sample)
}
