package cluster

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

// With an authority in the cluster there are no files.
func TestFlagsOfAuthority(t *testing.T) {
	t.Setenv("POD_NAMESPACE", "")
	const kubernetes = "--name aggregator-1 --gossip-advertise 127.0.0.1 --authority --expected-nodes kubernetes "
	for args, want := range map[string]string{
		"--own-namespace rollcall": "",
		"":                         "--authority needs --own-namespace",
		"--own-namespace rollcall --tls-cert-file c":                                "--authority excludes",
		"--own-namespace rollcall --gossip-key-file g":                              "--authority excludes",
		"--own-namespace rollcall --enrol-listen nowhere":                           "--enrol-listen",
		"--own-namespace rollcall --expected-nodes all":                             `--expected-nodes "all"`,
		"--own-namespace rollcall --expected-nodes-file f":                          "--expected-nodes-file",
		"--own-namespace rollcall --expected-nodes roster --watch-pods":             "--watch-pods needs",
		"--own-namespace rollcall --expected-nodes roster --agentless":              "--agentless needs",
		"--own-namespace rollcall --agentless --agentless-max-nodes 0":              "--agentless-max-nodes",
		"--own-namespace rollcall --agentless --agentless-retention 1s":             "--agentless-retention",
		"--own-namespace rollcall --agentless --kubelet-client-key k":               "must be given together",
		"--own-namespace rollcall --agentless --kubelet-preferred-address-types IP": "must list some of",
		"--own-namespace rollcall --resource-cert-dir d":                            "--resource-cert-dir needs",
		"--authority=false": "--authority",
		"--authority=false --tls-cert-file c --tls-key-file k --tls-ca-file a": "--expected-nodes=kubernetes needs --own-namespace",
	} {
		cfg, ran := &app.Config{Cluster: new(Config)}, false
		c := cli.Command{Name: "rollcall-aggregator", Config: cfg, Run: func(context.Context, *slog.Logger) error { ran = true; return nil }}
		var stderr strings.Builder
		code := c.Exec(t.Context(), strings.Fields(kubernetes+args), io.Discard, &stderr)
		if want == "" && (code != 0 || !ran || cfg.Roster.PeerPort != 9810) {
			t.Errorf("good flags: exit code %d, peer port %d, %s", code, cfg.Roster.PeerPort, &stderr)
		}
		if want != "" && (code != 2 || !strings.Contains(stderr.String(), want)) {
			t.Errorf("%s: exit code %d, want 2 and %q; got %s", args, code, want, &stderr)
		}
	}
}

func TestFlagsOfAutoscaling(t *testing.T) {
	const kubernetes = "--name aggregator-1 --gossip-advertise 127.0.0.1 --authority --expected-nodes kubernetes --own-namespace rollcall "
	for args, want := range map[string]string{
		"--scrape --custom-metrics":                    "",
		"--scrape --external-metrics":                  "",
		"--scrape --custom-metrics --external-metrics": "",

		"--custom-metrics":   "--custom-metrics needs --scrape",
		"--external-metrics": "--external-metrics needs --scrape",

		"--scrape --external-metrics --custom-metrics-window 1s": "--custom-metrics-window 1s is not between",
	} {
		t.Run(args, func(t *testing.T) {
			flags := new(Config)
			c := cli.Command{Name: "rollcall-aggregator", Config: &app.Config{Cluster: flags}, Run: func(context.Context, *slog.Logger) error { return nil }}
			var stderr strings.Builder
			code := c.Exec(t.Context(), strings.Fields(kubernetes+args), io.Discard, &stderr)
			accepted := code == 0
			if accepted != (want == "") || !strings.Contains(stderr.String(), want) {
				t.Errorf("exit code %d, want %q in %s", code, want, &stderr)
			}
			if !flags.resourceMetrics {
				t.Error("--resource-metrics is not implied")
			}
		})
	}
}

// Outside of a cluster, what needs one says so.
func TestNoCluster(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	cfg := &app.Config{Cluster: new(Config)}
	c := cli.Command{Name: "rollcall-aggregator", Config: cfg, Run: func(ctx context.Context, log *slog.Logger) error {
		_, err := app.New(ctx, *cfg, "v1", log)
		return err
	}}
	var stderr strings.Builder
	args := "--name aggregator-1 --gossip-advertise 127.0.0.1 --authority --own-namespace rollcall" +
		" --listen 127.0.0.1:0 --debug-listen 127.0.0.1:0 --metrics-listen 127.0.0.1:0"
	if code := c.Exec(t.Context(), strings.Fields(args), io.Discard, &stderr); code != 1 || !strings.Contains(stderr.String(), "service account token") {
		t.Errorf("exit code %d, %s", code, &stderr)
	}
}

// The metrics scraper's --namespace is about pods; Rollcall's own stays.
func TestOwnNamespace(t *testing.T) {
	t.Setenv("POD_NAMESPACE", "rollcall")
	f := new(Config)
	c := cli.Command{
		Name: "rollcall-aggregator", Config: &app.Config{Cluster: f},
		Run: func(context.Context, *slog.Logger) error { return nil },
	}
	args := "--name aggregator-1 --gossip-advertise 127.0.0.1 --authority --namespace shop"
	if code := c.Exec(t.Context(), strings.Fields(args), io.Discard, io.Discard); code != 0 || f.namespace != "rollcall" {
		t.Errorf("exit code %d, own namespace %q", code, f.namespace)
	}
}
