package app_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/notify"
	"github.com/rollcall-metrics/rollcall/aggregator/app"
	kube "github.com/rollcall-metrics/rollcall/aggregator/app/cluster"
	"github.com/rollcall-metrics/rollcall/aggregator/check"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// nobody is a kubeconfig with an API server that is not there.
const nobody = `{"clusters": [{"name": "c", "cluster": {"server": "https://127.98.2.1:6443"}}],
"contexts": [{"name": "c", "context": {"cluster": "c"}}], "current-context": "c"}`

// What users hold on to stays: the aggregator's flags, routes and metrics, as
// testdata/users.txt has them. metrics.k8s.io is Kubernetes' own to define.
func TestUsersGoOn(t *testing.T) {
	all := released.Interfaces{}
	all.Flags(t, cli.Command{Name: "rollcall-aggregator", Config: &app.Config{Cluster: new(kube.Config)},
		Subcommands: []cli.Command{kube.RotateGossipKey(""), app.ForwardDashboard(""), check.Command(), notify.Command()}},
		"POD_NAME", "POD_IP", "POD_NAMESPACE",
		"DB_HOST", "DB_PORT", "DB_USER", "DB_PASSWORD_FILE", "DB_NAME")

	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(kubeconfig, []byte(nobody), 0o600); err != nil {
		t.Fatal(err)
	}
	// Port 9100 is the default of --prometheus-compat-listen: another test's aggregator may have it.
	a := withFlags(t, "--name=aggregator-1", "--own-namespace=rollcall", "--gossip-bind=127.98.2.1", "--gossip-advertise=127.98.2.1", "--kubeconfig="+kubeconfig,
		"--authority", "--expected-nodes=kubernetes", "--resource-metrics", "--listen=127.98.2.1:8000", "--debug-listen=127.98.2.1:9811",
		"--metrics-listen=127.98.2.1:9812", "--enrol-listen=127.98.2.1:9810", "--resource-listen=127.98.2.1:8443",
		"--prometheus-compat-listen=127.98.2.1:9101", "--sql-port=3306", "--sql-password-file=")
	served := a.Handlers()
	all.Routes("--listen", served["api"],
		"/", "/healthz", "/readyz",
		"/api/v1/namespace", "/api/v1/namespace/shop",
		"/api/v1/node", "/api/v1/node/node-1", "/api/v1/pod", "/api/v1/pod/shop", "/api/v1/pod/shop/cart", "/api/v1/pod/shop/cart/app",
		"/api/v1/query", "/api/v1/query_range", "/api/v1/series", "/api/v1/labels", "/api/v1/label/pod/values", "/api/v1/metadata",
		"/api/v1/rules", "/api/v1/alerts", "/api/v1/query_exemplars", "/api/v1/format_query", "/api/v1/status/buildinfo", "/federate",
		"/api/v1/event", "/api/v1/event/shop", "/api/v1/problem", "/api/v1/problem/shop", "/api/v1/features",
		"/api/v1/workload", "/api/v1/workload/shop", "/api/v1/workload/shop/Deployment/cart",
		"/api/v1/top/nodes", "/api/v1/top/namespaces", "/api/v1/top/workloads", "/api/v1/top/pods", "/api/v1/top/containers",
		"/api/v1/read", "/api/v1/parse_query", "/api/v1/rules/replay", "/api/v1/alertmanagers", "/api/v1/targets", "/api/v1/scrape_pools",
		"/api/v1/alerts/history", "/api/v1/silences", "/api/v1/growth", "/api/v1/retention", "/api/v1/volume", "/api/v1/volume/shop",
		"/api/v1/status/config", "/api/v1/status/flags", "/api/v1/status/runtimeinfo", "/api/v1/status/tsdb",
		"/prometheus/api/v1/query", "/strict/api/v1/query", "/prometheus/strict/api/v1/query",
		"/api/v1/dashboard/nodes/node-1/metrics/cpu/usage_rate", "/api/v1/dashboard/namespaces/shop/pod-list/cart/metrics/memory/usage")
	all.Routes("--debug-listen", served["debug"],
		"/debug/", "/debug/roster", "/debug/roster/all", "/debug/fanout", "/debug/snapshot", "/debug/config", "/debug/resource", "/debug/sinks",
		"/debug/register", "/debug/keys", "/debug/keys/fleet", "/debug/pprof/", "/debug/nodes/node-1/ring")
	all.Routes("--metrics-listen", served["metrics"], "/metrics")
	all.Routes("--prometheus-compat-listen", served["prometheus-compat"], "/metrics", "/healthz")
	all.Routes("--enrol-listen", served["enrolment"], "/v1/enrol")

	all.Routes("--resource-listen", a.CallerRoutes(), "/api/v1/node", "/api/v1/pod/shop/cart", "/api/v1/namespace",
		"/api/v1/event", "/api/v1/problem", "/api/v1/workload", "/api/v1/top/pods", "/api/v1/rules", "/api/v1/alerts", "/api/v1/read",
		"/api/v1/query", "/api/v1/query_range", "/federate", "/prometheus/api/v1/query", "/strict/api/v1/query")

	r, err := roster.Start(t.Context(), a.RosterConfig(), slog.New(slog.DiscardHandler), a.Registry())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Kill() }()
	all.Metrics(a.Registry())
	golden.Keep(t, "users.txt", all)
}

// withFlags makes an aggregator with these flags, which is not run.
func withFlags(t *testing.T, args ...string) *app.Aggregator {
	t.Helper()
	cfg := app.Config{Cluster: new(kube.Config)}
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	cfg.AddFlags(set)
	if err := set.Parse(args); err != nil {
		t.Fatal(err)
	}
	a, err := app.New(t.Context(), cfg, "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = a.Close() })
	return a
}
