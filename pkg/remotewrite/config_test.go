package remotewrite

import (
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

// env holds environment variables, without their prefix.
type env map[string]string

// configure returns the settings of an environment and flags, and what /debug/config shows.
func configure(t *testing.T, variables env, args ...string) (*Config, string) {
	t.Helper()
	t.Setenv(envPrefix+"URL", "http://store/push")
	for name, value := range variables {
		t.Setenv(envPrefix+name, value)
	}
	var cfg Config
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	cfg.AddFlags(fs)
	if err := fs.Parse(args); err != nil {
		t.Fatal(err)
	}
	return &cfg, fmt.Sprint(cli.Settings(fs))
}

// fileWith returns the path of a new file.
func fileWith(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestLists(t *testing.T) {
	want := map[string]string{"A": "1", "B": "x=y:z"}
	for name, text := range map[string]string{
		"commas":          "A=1,B=x=y:z",
		"spaces":          " A = 1, B = x=y:z ,",
		"lines":           "A=1\nB=x=y:z\n",
		"Notepad":         "\ufeffA=1\r\n\r\nB=x=y:z\r\n",
		"as in HTTP":      "A: 1\nB: x=y:z",
		"quoted as a CSV": `"A=1", "B=x=y:z"`,
	} {
		t.Run(name, func(t *testing.T) {
			cfg, _ := configure(t, env{"HEADERS": text, "LABELS": text})
			if err := cfg.Validate(); err != nil || !maps.Equal(cfg.Headers.Values, want) || !maps.Equal(cfg.Labels.Values, want) {
				t.Errorf("headers %v, labels %v, error %v; want %v", cfg.Headers.Values, cfg.Labels.Values, err, want)
			}
		})
	}
	cfg, _ := configure(t, env{"HEADERS": "C=3,invalid"}, "--remote-write-headers=A=1", "--remote-write-headers=B=x=y:z")
	if err := cfg.Validate(); err != nil || !maps.Equal(cfg.Headers.Values, want) {
		t.Errorf("flags give %v, error %v; want %v", cfg.Headers.Values, err, want)
	}
}

// An invalid setting is reported in an error and a metric, without its secret.
func TestInvalidSettings(t *testing.T) {
	for name, c := range map[string]struct {
		env   env
		flag  string
		cause string
	}{
		"URL without a scheme":   {env: env{"URL": "me:s3cret@store/push"}, cause: "(REMOTE_WRITE_URL) does not begin with http://"},
		"URL with a user":        {env: env{"URL": "https://me:s3cret@store/push"}, cause: "contains a user"},
		"URL with a bad escape":  {env: env{"URL": "https://me:s3cret%@store/push"}, cause: "not a valid URL"},
		"two URLs":               {env: env{"URL": "http://a/push\nhttp://b/push"}, cause: "line break"},
		"misspelled URL":         {env: env{"URL": "", "URI": "http://me:s3cret@store"}, cause: "REMOTE_WRITE_URI"},
		"header without a name":  {flag: "--remote-write-headers=A=1,s3cret", cause: "see entry 2"},
		"header without a colon": {env: env{"HEADERS": "Authorization Basic s3cret=="}, cause: "characters that HTTP forbids"},
		"reserved header":        {env: env{"HEADERS": "content-type=s3cret"}, cause: "cannot set content-type"},
		"quoted value":           {env: env{"LABELS": `cluster="prod"`}, cause: "misplaced quote"},
		"labels with spaces":     {env: env{"LABELS": "cluster=prod region=eu"}, cause: "separate labels with commas"},
		"label name":             {env: env{"LABELS": "my-cluster=prod"}, cause: `invalid name "my-cluster"`},
		"reserved label":         {env: env{"LABELS": "node=a"}, cause: "cannot set node"},
		"label in Latin-1":       {env: env{"LABELS": "city=K\xf6ln"}, cause: "not UTF-8"},
		"password without user":  {env: env{"PASSWORD": "s3cret"}, cause: "(REMOTE_WRITE_USERNAME) is empty"},
		"password in the user":   {env: env{"USERNAME": "me:s3cret"}, cause: "contains a colon"},
		"user and token":         {env: env{"USERNAME": "me", "BEARER_TOKEN": "s3cret"}, cause: "exclude each other"},
		"key alone":              {env: env{"KEY": "s3cret"}, cause: "(REMOTE_WRITE_CERT) and"},
		"OAuth2 secret alone":    {env: env{"OAUTH2_CLIENT_SECRET": "s3cret"}, cause: "(REMOTE_WRITE_OAUTH2_TOKEN_URL) is empty"},
		"AWS key alone":          {env: env{"SIGV4_REGION": "eu-west-1", "SIGV4_SECRET_KEY": "s3cret"}, cause: "set together"},
		"AWS zone":               {env: env{"SIGV4_REGION": "eu-west-1a"}, cause: "not an AWS region"},
		"duration without unit":  {env: env{"MAX_BACKFILL": "2"}, cause: `(REMOTE_WRITE_MAX_BACKFILL) is "2", not a duration`},
		"negative duration":      {flag: "--remote-write-initial-backfill=-1h", cause: "not a duration"},
		"rate with a separator":  {env: env{"BACKFILL_RATE": "10.000"}, cause: "not a positive whole number"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, shown := configure(t, c.env, strings.Fields(c.flag)...)
			s := NewSender(cfg, Options{Metrics: NewMetrics(prometheus.NewRegistry()), Logger: slog.New(slog.DiscardHandler)})
			s.Run(t.Context()) // returns at once
			reported := fmt.Sprint(s.Err(), cfg.Unknown())
			if !strings.Contains(reported, c.cause) || testutil.ToFloat64(s.metrics.valid) != 0 {
				t.Errorf("want %q and the metric at 0: %s", c.cause, reported)
			}
			if all := reported + shown; strings.Contains(all, "s3cret") {
				t.Errorf("the secret is in %s", all)
			}
		})
	}
}

func TestUnknownVariableIsReported(t *testing.T) {
	cfg, _ := configure(t, env{"TOKEN": "s3cret", "SERVICE_HOST": "10.0.0.1", "PORT_80_TCP": "tcp://10.0.0.1:80"})
	if !slices.Equal(cfg.Unknown(), []string{"REMOTE_WRITE_TOKEN"}) || cfg.Validate() != nil {
		t.Errorf("unknown variables %q; want one, and valid settings", cfg.Unknown())
	}
}

// Aggregators read the agents' Secret, but have no sources.
func TestStoreFlagsIgnoreSources(t *testing.T) {
	t.Setenv(envPrefix+"URL", "http://store/push")
	t.Setenv(envPrefix+"SOURCES", "misspelled")
	var cfg Config
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	cfg.AddStoreFlags(fs)
	if err := cfg.Validate(); err != nil || !cfg.Enabled() || len(cfg.Unknown()) > 0 || fs.Lookup("remote-write-sources") != nil {
		t.Errorf("error %v, unknown variables %q", err, cfg.Unknown())
	}
}

func TestBackfillSettings(t *testing.T) {
	cfg, _ := configure(t, env{"INITIAL_BACKFILL": "1.5h\n", "MAX_BACKFILL": `"2d"`, "BACKFILL_RATE": "20000\r\n"})
	if got, err := cfg.Backfill.parse(); err != nil || got != (limits{initial: 5400, max: 2 * 86400, rate: 20000}) {
		t.Errorf("limits %+v, error %v", got, err)
	}
}
