package app

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/api/dashboard"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

// longestDashboardWindow is the agents' default retention.
const longestDashboardWindow = 24 * time.Hour

// scraperFlags are accepted so that the arguments of the Kubernetes Dashboard's metrics scraper
// keep working. They are the flags of all its releases, and the klog flags that its manifests and
// documents use.
type scraperFlags struct {
	duration    time.Duration
	namespace   []string
	dbFile      string
	logToStderr bool
	verbosity   int

	given func(name string) bool // nil if there are no flags
}

func (s *scraperFlags) addFlags(fs *pflag.FlagSet) {
	const of = "for compatibility with the Dashboard's metrics scraper: "
	timetext.DurationVar(fs, &s.duration, "metric-duration", dashboard.DefaultWindow, of+"the default of --dashboard-window")
	fs.StringSliceVarP(&s.namespace, "namespace", "n", nil, of+"deprecated, the same as --namespaces; Rollcall's own is --own-namespace")
	fs.StringVar(&s.dbFile, "db-file", "", of+"deprecated, has no effect; there is no database")
	fs.BoolVar(&s.logToStderr, "logtostderr", true, of+"deprecated, has no effect; logs go to stderr")
	fs.IntVarP(&s.verbosity, "v", "v", 0, of+"deprecated, has no effect; see --log-level")
	s.given = fs.Changed
}

// has reports whether a flag was set.
func (s *scraperFlags) has(name string) bool { return s.given != nil && s.given(name) }

// applyScraperFlags translates the scraper's flags into the aggregator's settings. It is
// idempotent.
func (c *Config) applyScraperFlags() {
	switch s := &c.scraper; {
	case s.has("dashboard-window"):
	case s.has("metric-duration"):
		c.DashboardWindow = s.duration
		if s.duration > 0 && model.ValidateResolution(c.Resolution) == nil {
			c.DashboardWindow = min(max(s.duration, c.Resolution), longestDashboardWindow)
		}
	case c.DashboardWindow == 0:
		c.DashboardWindow = dashboard.DefaultWindow
	}
	if c.scraper.has("namespace") && !c.scraper.has("namespaces") {
		c.Namespaces = c.scraper.namespace
	}
	c.Namespaces = orAll(c.Namespaces)
}

// orAll returns nil, which means all namespaces, if the list has an empty name. The scraper uses an
// empty name for all namespaces.
func orAll(namespaces []string) []string {
	if slices.Contains(namespaces, "") {
		return nil
	}
	return cli.TrimItems(namespaces)
}

func (c *Config) validateDashboard() error {
	s := &c.scraper
	var errs []error
	if s.has("namespace") && s.has("namespaces") && !sameNames(orAll(s.namespace), c.Namespaces) {
		errs = append(errs, fmt.Errorf("--namespace %q and --namespaces %q differ, and mean the same: leave out --namespace; Rollcall's own namespace is --own-namespace",
			s.namespace, c.Namespaces))
	}
	flag := "--dashboard-window"
	if s.has("metric-duration") && !s.has("dashboard-window") {
		flag = "--metric-duration"
	}
	switch window := c.DashboardWindow; {
	case window <= 0:
		errs = append(errs, fmt.Errorf("%s %v is not positive", flag, window))
	case window > longestDashboardWindow:
		errs = append(errs, fmt.Errorf("%s %v is more than %v, which agents keep: try %v", flag, window, longestDashboardWindow, dashboard.DefaultWindow))
	case window < c.Resolution && model.ValidateResolution(c.Resolution) == nil:
		errs = append(errs, fmt.Errorf("%s %v is less than a slot, which is %v long (--metric-resolution): try %v", flag, window, c.Resolution, dashboard.DefaultWindow))
	}
	return errors.Join(errs...)
}

func sameNames(a, b []string) bool {
	sorted := func(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
	return slices.Equal(sorted(a), sorted(b))
}

// WarnOfScraper logs a warning, with the replacement, for each deprecated scraper flag that is set.
func (c *Config) WarnOfScraper(log *slog.Logger) {
	for _, f := range []struct{ name, why string }{
		{"namespace", "deprecated: use --namespaces; Rollcall's own namespace is --own-namespace"},
		{"db-file", "has no effect: there is no database; leave it out"},
		{"logtostderr", "has no effect: logs go to stderr; leave it out"},
		{"v", "has no effect: use --log-level"},
	} {
		if c.scraper.has(f.name) {
			log.Warn("flag of the metrics scraper", "flag", "--"+f.name, "note", f.why)
		}
	}
	if s := &c.scraper; s.has("metric-duration") && !s.has("dashboard-window") && s.duration != c.DashboardWindow {
		log.Warn("flag of the metrics scraper", "flag", "--metric-duration",
			"note", fmt.Sprintf("%v is outside the range from %v (one slot) to %v (the agents' default retention): using %v", s.duration, c.Resolution, longestDashboardWindow, c.DashboardWindow))
	}
}
