package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/api/dashboard"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/tune"
)

const (
	// forwardGCPercent is the forwarder's GOGC. Its heap is tiny, so Go's default applies.
	forwardGCPercent = 100
	// forwardWrite limits the time to write a response.
	forwardWrite = time.Minute
)

const aboutForwarder = `
Forwards the Kubernetes Dashboard's requests for metrics to aggregators.

The Dashboard looks for its metrics scraper in its own namespace, and a Service
selects only pods of its own namespace. Run this command there, behind a Service
that has the scraper's name and one unnamed port. The component dashboard of the
manifests does that. The forwarder needs no permissions and no certificates, and
it forwards only the Dashboard's routes.

  rollcall-aggregator forward-dashboard --to http://rollcall-aggregator.rollcall:8000

Readiness:               curl http://127.0.0.1:8000/readyz
Why metrics are missing: curl http://127.0.0.1:8000/`

// forwarder holds the settings of the subcommand.
type forwarder struct{ to, listen string }

// AddFlags implements [cli.Config].
func (f *forwarder) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&f.to, "to", "", "URL of the aggregators, such as http://rollcall-aggregator.rollcall:8000")
	fs.StringVar(&f.listen, "listen", ":8000", "address of the Dashboard's routes, /healthz and /readyz (plain HTTP)")
}

// Validate implements [cli.Config].
func (f *forwarder) Validate() error {
	_, err := f.target()
	return err
}

func (f *forwarder) target() (*url.URL, error) {
	if f.to == "" {
		return nil, errors.New("--to is required, like http://rollcall-aggregator.rollcall:8000")
	}
	to, err := dashboard.ForwardTarget(f.to)
	if err != nil {
		return nil, fmt.Errorf("--to: %w", err)
	}
	return to, nil
}

// ForwardDashboard returns the subcommand that forwards the Kubernetes Dashboard's requests to
// aggregators.
func ForwardDashboard(version string) cli.Command {
	f := &forwarder{}
	return cli.Command{
		Name: "forward-dashboard", About: aboutForwarder, Config: f,
		Run: func(ctx context.Context, log *slog.Logger) error {
			tune.Memory(tune.Garbage{Percent: forwardGCPercent}, log)
			log.Info("forwarder started", "version", version, "to", f.to)
			return f.run(ctx, log)
		},
	}
}

// run serves until ctx ends, and then waits for requests in flight.
func (f *forwarder) run(ctx context.Context, log *slog.Logger) error {
	to, err := f.target()
	if err != nil {
		return err
	}
	listener, err := obs.Listen(ctx, "--listen", f.listen)
	if err != nil {
		return err
	}
	forward := dashboard.NewForwarder(to, log)
	var ready obs.Probes
	ready.Add("aggregators", forward.Ready)
	mux := http.NewServeMux()
	addProbes(mux, &ready)

	probing, stop := context.WithCancel(context.WithoutCancel(ctx))
	var probe sync.WaitGroup
	probe.Go(func() { forward.Run(probing, to) })
	err = obs.Serve(ctx, log, obs.Server{
		Name: "dashboard", Listener: listener, WriteTimeout: forwardWrite, MaxHeaderBytes: dashboard.MaxHeaderBytes,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			// Other paths bypass the mux, which would redirect a path that is not clean.
			switch r.URL.Path {
			case "/healthz", "/readyz":
				mux.ServeHTTP(w, r)
			default:
				forward.ServeHTTP(w, r)
			}
		}),
	})
	stop()
	probe.Wait()
	return err
}
