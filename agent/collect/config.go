package collect

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

// DefaultMaxSeries is the default series budget of each source. The source proc has 10 series per
// core, so this is enough for 900 cores.
const DefaultMaxSeries = 10000

// A Config holds the settings of a [Collector].
type Config struct {
	// Node is the node's name.
	Node string
	// Namespaces restricts series that have a namespace to these. Empty means all.
	Namespaces []string
	// Sources names the sources that are on (--sources). It may repeat a name.
	Sources []string
	// MaxSeries limits the series of each source (--max-series). Zero means [DefaultMaxSeries].
	MaxSeries int
}

// AddFlags adds --sources and --max-series.
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	fs.StringSliceVar(&c.Sources, "sources", nil, "sources to read beside the kubelet's summary: proc, host, cadvisor, kubelet; a repeated flag adds to the list")
	fs.IntVar(&c.MaxSeries, "max-series", DefaultMaxSeries, "limit of the series of each source; the largest metrics are dropped whole to stay within it, and queries report them")
}

// Validate reports all invalid settings by their flag names.
func (c *Config) Validate() error {
	var errs []error
	for _, name := range cli.TrimItems(c.Sources) {
		if !slices.Contains(labelled.Sources(), labelled.Source(name)) {
			errs = append(errs, fmt.Errorf("--sources: %q is not one of %v", name, labelled.Sources()))
		}
	}
	if c.MaxSeries < 0 || c.MaxSeries > maxMaxSeries {
		errs = append(errs, fmt.Errorf("--max-series %d is not between 1 and %d", c.MaxSeries, maxMaxSeries))
	}
	return errors.Join(errs...)
}

// maxMaxSeries is the largest series budget. Its labels alone would take hundreds of megabytes.
const maxMaxSeries = 1_000_000

// Enabled reports whether a source is on.
func (c *Config) Enabled(source labelled.Source) bool {
	return slices.Contains(cli.TrimItems(c.Sources), string(source))
}

func (c *Config) withDefaults() Config {
	full := *c
	if full.MaxSeries == 0 {
		full.MaxSeries = DefaultMaxSeries
	}
	return full
}
