package scraper

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// DefaultMaxSeries is the default limit of a node's scraped series, and DefaultMaxNamespaceSeries that of
	// the confined ones of each namespace on it.
	DefaultMaxSeries, DefaultMaxNamespaceSeries = 50_000, 10_000
	// maxMaxSeries leaves room in a block of the store for the series that end.
	maxMaxSeries = 70_000
)

// A Config holds the settings of a [Scraper].
type Config struct {
	// Enabled turns scraping on (--scrape).
	Enabled bool
	// MaxSeries and MaxNamespaceSeries have flags. Zero means the default.
	MaxSeries, MaxNamespaceSeries int
	// Dial connects to a target. Nil means TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// AddFlags adds the flags of scraping.
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	fs.BoolVar(&c.Enabled, "scrape", false, "scrape the targets that aggregators assign to this node; their series count towards --max-series-disk")
	fs.IntVar(&c.MaxSeries, "scrape-max-series", DefaultMaxSeries, "limit of the scraped series on this node; a target that would exceed it fails")
	fs.IntVar(&c.MaxNamespaceSeries, "scrape-max-namespace-series", DefaultMaxNamespaceSeries, "limit of the scraped series of each untrusted namespace on this node")
}

// Validate reports all invalid settings by their flag names.
func (c *Config) Validate() error {
	check := func(flag string, n int) error {
		if n < 0 || n > maxMaxSeries {
			return fmt.Errorf("%s %d is not between 1 and %d", flag, n, maxMaxSeries)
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
}

// A Store stores scraped series. *series.Store implements it. Its methods must be safe for concurrent use, and must
// not wait for the disk.
type Store interface {
	Append(labelled.Batch)
	AddScraped(at time.Time, samples []labelled.Sample)
}
