package app_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/pkg/member"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// greeter is an [app.Cluster] with one service of each kind.
type greeter struct {
	text, listen string
	worked       chan struct{}
}

func (g *greeter) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&g.text, "greeting", "", "what to say; nothing if empty")
	fs.StringVar(&g.listen, "greeting-listen", "127.98.3.1:0", "address of the greeting")
}

func (g *greeter) Validate(*app.Config) error {
	if strings.Contains(g.text, "\n") {
		return errors.New("--greeting has more than one line")
	}
	return nil
}

func (g *greeter) Connect(app.Env) (app.Connection, error) {
	if g.text == "" {
		return app.Connection{}, nil
	}
	return app.Connection{Services: g.services}, nil
}

func (g *greeter) services(ctx context.Context, b app.Backend) (app.Services, error) {
	b.Ready.Add("greeting", func() error { return errors.New("still asleep") })
	listener, err := b.Listen(ctx, "--greeting-listen", g.listen)
	greet := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, g.text) })
	return app.Services{
		Servers: []obs.Server{{Name: "greeting", Listener: listener, Handler: greet}},
		Pages:   []obs.Page{{Name: "greeting", Title: "The greeting", Data: func() any { return g.text }}},
		Work: []func(context.Context){func(ctx context.Context) {
			close(g.worked)
			<-ctx.Done()
		}},
	}, err
}

// Each flag turns on its own component and no other, and --resource-metrics turns on all three.
func TestFlagsOfKubernetesComponents(t *testing.T) {
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(kubeconfig, []byte(nobody), 0o600); err != nil {
		t.Fatal(err)
	}
	for flags, want := range map[string]string{
		"--expected-nodes=kubernetes":                                  "roster, connections, register, handover, cluster-log",
		"--expected-nodes=kubernetes --watch-pods":                     "roster, connections, register, handover, cluster-log, pods",
		"--authenticated-api":                                          "roster, connections, register, handover, cluster-log, authenticated API",
		"--expected-nodes=kubernetes --watch-pods --authenticated-api": "roster, connections, register, handover, cluster-log, authenticated API, pods",
		"--expected-nodes=kubernetes --resource-metrics":               "roster, connections, register, handover, cluster-log, metrics.k8s.io, pods",
	} {
		t.Run(flags, func(t *testing.T) {
			a := withFlags(t, strings.Fields(flags+" --name=aggregator-1 --own-namespace=rollcall --gossip-advertise=127.0.0.1 --authority --kubeconfig="+kubeconfig+
				" --listen=127.0.0.1:0 --debug-listen=127.0.0.1:0 --metrics-listen=127.0.0.1:0 --enrol-listen=127.0.0.1:0 --resource-listen=127.0.0.1:0 --prometheus-compat-listen=")...)
			get := func(server, path string) string {
				w := httptest.NewRecorder()
				a.Handlers()[server].ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
				return w.Body.String()
			}
			var checks []string
			for line := range strings.Lines(get("metrics", "/readyz?verbose")) {
				name, _, _ := strings.Cut(line, ":")
				checks = append(checks, name)
			}
			if got := strings.Join(checks, ", "); got != want {
				t.Errorf("checks: %s, want %s", got, want)
			}
			// Port 8000 would delay the request until the aggregator has joined a fleet.
			if body := get("debug", "/api/v1/workload"); strings.Contains(body, "does not watch Pods") == strings.Contains(want, "pods") && strings.Contains(flags, "kubernetes") {
				t.Errorf("workloads: %s", body)
			}
			if page := get("debug", "/debug/resource"); strings.Contains(page, "is not served: not started yet") != (strings.Contains(flags, "api") || strings.Contains(flags, "resource")) {
				t.Errorf("/debug/resource: %s", page)
			}
		})
	}
}

func TestServicesOfACluster(t *testing.T) {
	authority, err := identitytest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	files, err := authority.Issue(identity.Peer{Role: identity.Aggregator, Name: "aggregator-1"})
	if err != nil {
		t.Fatal(err)
	}
	// start makes an aggregator with the greeter and these flags.
	start := func(args ...string) (*app.Aggregator, *greeter, error) {
		g := &greeter{worked: make(chan struct{})}
		cfg := app.Config{Cluster: g}
		set := pflag.NewFlagSet("", pflag.ContinueOnError)
		cfg.AddFlags(set)
		if err := set.Parse(append([]string{"--name=aggregator-1", "--listen=127.98.3.1:0", "--debug-listen=127.0.0.1:0", "--metrics-listen=127.98.3.1:0", "--prometheus-compat-listen="}, args...)); err != nil {
			t.Fatal(err)
		}
		cfg.Identity = files
		cfg.Roster = roster.Config{Bind: netip.MustParseAddr("127.98.3.1"), Port: 7946}
		a, err := app.New(t.Context(), cfg, "test", slog.New(slog.DiscardHandler))
		return a, g, err
	}

	for name, c := range map[string]struct {
		args []string
		want string // the beginning of the error
	}{
		"a bad flag":    {[]string{"--greeting=a\nb"}, "--greeting has more than one line"},
		"a bad address": {[]string{"--greeting=hello", "--greeting-listen=nowhere"}, "--greeting-listen nowhere: "},
		"a port of the aggregator's": {
			[]string{"--greeting=hello", "--greeting-listen=127.98.3.1:9812", "--metrics-listen=127.98.3.1:9812"},
			"--greeting-listen 127.98.3.1:9812: ",
		},
	} {
		if _, _, err := start(c.args...); err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: error %v, want %s", name, err, c.want)
		}
	}
	if a, _, err := start("--greeting-listen=nowhere"); err != nil || a.Close() != nil {
		t.Errorf("without a greeting: %v", err)
	}

	a, g, err := start("--greeting=hello")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ server, path, want string }{
		{"api", "/readyz", "greeting: still asleep"},
		{"debug", "/debug/greeting", "hello"},
		{"greeting", "/", "hello"},
	} {
		w := httptest.NewRecorder()
		a.Handlers()[c.server].ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, c.path, nil))
		if !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s of %s: %s", c.path, c.server, w.Body)
		}
	}
	ctx, end := context.WithCancelCause(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- a.Run(ctx) }()
	select {
	case <-g.worked:
	case <-time.After(time.Minute):
		t.Error("the cluster's work was not started")
	}
	end(member.ErrCrash) // leaving an empty roster takes longer
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
