package alert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

// DefaultInterval is the default of [Config.Interval], as in Prometheus.
const DefaultInterval = time.Minute

// minNamespaceInterval bounds the load that the rules of a namespace can cause, unless [Config.Interval] is shorter.
const minNamespaceInterval = 30 * time.Second

// A Config holds the settings of alerts. With the zero Config, they are off.
type Config struct {
	// On turns alerts on. Other settings imply it; see [Config.Enabled].
	On bool
	// Rules selects the sources of rules.
	Rules rule.Config
	// Twins is [TwinsBoth], [TwinsStack] or [TwinsBuiltin]. If it is empty, both are evaluated.
	Twins string
	// Interval applies to groups without an interval of their own. If it is 0, [DefaultInterval] applies.
	Interval time.Duration
	// Alertmanagers holds base URLs, which may contain passwords.
	Alertmanagers []string
	// AlertmanagerHeaders is a directory with a file for each HTTP header that Alertmanagers get. It may be empty.
	AlertmanagerHeaders string
	// AlertmanagerSilences makes silences take effect in the Alertmanagers.
	AlertmanagerSilences bool
	// NotifyFile is the path of a file with the URLs of direct receivers.
	NotifyFile string
	// ExternalURL is the address of the page, for links. It may be empty.
	ExternalURL string
	// Labels are added to each notification that lacks them, like Prometheus' external labels.
	Labels map[string]string
	// Backfill has past times, in order, for which the manager evaluates the rules at its start. A demonstration then
	// has alerts and their history at once. It has no flag, because conditions may change between these times.
	Backfill []time.Time
	// Dial connects to Alertmanagers and receivers. If it is nil, a [net.Dialer] does.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// AddFlags adds the flags of c to fs.
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	fs.BoolVar(&c.On, "alerts", false, "evaluate alerting rules; implied by --alert-rules, --alert-prometheus-rules, --alertmanager and --notify-file")
	fs.BoolVar(&c.Rules.Builtin, "alert-builtin", true, "include the built-in alerts, if alerts are on")
	fs.StringSliceVar(&c.Rules.Disabled, "alert-disable", nil, "names of built-in alerts to leave out")
	fs.StringVar(&c.Twins, "alert-twins", TwinsBoth, "which to evaluate if a loaded alert of kube-prometheus-stack has a built-in twin: both, stack or builtin")
	fs.StringSliceVar(&c.Rules.Paths, "alert-rules", nil, "files or directories with rules in Prometheus' format; reloaded when they change")
	fs.BoolVar(&c.Rules.Objects, "alert-prometheus-rules", false, "load rules from PrometheusRule objects, if that resource exists")
	fs.StringSliceVar(&c.Rules.TrustedNamespaces, "alert-trusted-namespaces", nil, "namespaces whose PrometheusRule objects see the whole cluster, and whose monitors may select in it; others are confined to their own namespace")
	timetext.DurationVar(fs, &c.Interval, "alert-interval", DefaultInterval, "time between evaluations of the groups of rules that set no interval")
	fs.StringToStringVar(&c.Labels, "alert-labels", nil, "labels to add to all notifications, such as cluster=prod; the page shows the label cluster as its title, even if alerts are off")
	fs.StringSliceVar(&c.Alertmanagers, "alertmanager", nil, "URLs of Alertmanagers; each gets all alerts")
	fs.StringVar(&c.AlertmanagerHeaders, "alertmanager-headers", "", "directory with HTTP headers for Alertmanagers, such as a file Authorization with \"Bearer TOKEN\"; reloaded when it changes")
	fs.BoolVar(&c.AlertmanagerSilences, "alertmanager-silences", false, "create a silence in the Alertmanagers for each alert that Rollcall's silences cover")
	fs.StringVar(&c.NotifyFile, "notify-file", "", "file with the URLs of receivers that get messages without an Alertmanager, one per line; reloaded when it changes")
	fs.StringVar(&c.ExternalURL, "external-url", "", "URL at which people reach the page, for the links in alerts")
}

// Enabled reports whether rules are evaluated.
func (c *Config) Enabled() bool {
	return c.On || c.Rules.Objects || len(c.Rules.Paths) > 0 || len(c.Alertmanagers) > 0 || c.NotifyFile != ""
}

// Validate checks the settings. Its errors name the flags.
func (c *Config) Validate() error {
	errs := []error{c.Rules.Validate()}
	if c.Interval != 0 && (c.Interval < time.Second || c.Interval%time.Second != 0) {
		errs = append(errs, fmt.Errorf("--alert-interval %v is not a positive number of whole seconds", c.Interval))
	}
	if !slices.Contains([]string{"", TwinsBoth, TwinsStack, TwinsBuiltin}, c.Twins) {
		errs = append(errs, fmt.Errorf("--alert-twins %q is not both, stack or builtin", c.Twins))
	}
	if c.ExternalURL != "" && !isHTTP(c.ExternalURL) {
		errs = append(errs, fmt.Errorf("--external-url %q is not an http or https URL", c.ExternalURL))
	}
	for i, u := range c.Alertmanagers {
		if !isHTTP(u) { // The URL may contain a password, so the error omits it.
			errs = append(errs, fmt.Errorf("--alertmanager: entry %d is not an http or https URL", i+1))
		}
	}
	for name := range c.Labels {
		if !model.LegacyValidation.IsValidLabelName(name) {
			errs = append(errs, fmt.Errorf("--alert-labels: %q is not a valid label name", name))
		}
	}
	return errors.Join(errs...)
}

// intervalOf returns the time between the evaluations of a group, in whole seconds.
func (c *Config) intervalOf(g *rule.Group) time.Duration {
	usual, least := cmp.Or(c.Interval, DefaultInterval), time.Second
	if g.Namespace != "" {
		least = min(usual, minNamespaceInterval)
	}
	return max(least, cmp.Or(g.Interval, usual).Truncate(time.Second))
}

func isHTTP(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
}
