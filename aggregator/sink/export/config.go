package export

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

// The values of [Config.Rules].
const (
	dashboardRules = "dashboards"
	allRules       = "all"
	noRules        = "none"
)

// A Config selects what is exported, and describes the store.
type Config struct {
	Enabled bool
	// Rules selects among the built-in and the trusted recording rules: "all", "none", or "dashboards" for the rules that
	// the dashboards of kube-prometheus-stack read. Empty means "dashboards".
	Rules string
	// TeamRules adds all recording rules of untrusted namespaces.
	TeamRules bool
	// Store comes from a Secret, so invalid settings do not stop the aggregator. The exporter reports them.
	Store remotewrite.Config
	// Transport replaces the network in tests.
	Transport http.RoundTripper
}

// AddFlags adds the flags of c to fs.
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	fs.BoolVar(&c.Enabled, "export", false, "send kube_*, ALERTS, up and recorded series to --remote-write-url, once a minute; agents send their own series")
	fs.StringVar(&c.Rules, "export-rules", dashboardRules, `built-in and trusted recording rules to export: "all", "none", or "dashboards" for the rules that the dashboards of kube-prometheus-stack read`)
	fs.BoolVar(&c.TeamRules, "export-team-rules", false, "also export the recording rules of untrusted namespaces")
	c.Store.AddStoreFlags(fs)
}

// Validate checks the settings other than Store.
func (c *Config) Validate() error {
	switch c.Rules {
	case "", dashboardRules, allRules, noRules:
		return nil
	}
	return fmt.Errorf("--export-rules %q is none of %s, %s and %s", c.Rules, dashboardRules, allRules, noRules)
}

func (c *Config) validateStore() error {
	if c.Store.URL == "" {
		return errors.New("--remote-write-url (REMOTE_WRITE_URL) is empty")
	}
	return c.Store.Validate()
}
