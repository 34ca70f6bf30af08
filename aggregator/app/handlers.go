package app

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/api/dashboard"
	"github.com/rollcall-metrics/rollcall/aggregator/api/debug"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/tune"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/web"
)

// apiWrite limits the time to write a response. Its encoded chunks stay in memory until then.
// The server counts from the start of the request, so it allows for a long query, and --request-timeout is added.
const apiWrite = query.LongTimeout + time.Minute

// routes is a mux that records its patterns, so that a test can send a request to each of them.
type routes struct {
	http.ServeMux
	Patterns   []string
	processors *tune.Processors // may be nil
}

func (r *routes) Handle(pattern string, h http.Handler) {
	r.Patterns = append(r.Patterns, pattern)
	r.ServeMux.Handle(pattern, withAllProcessors(r.processors, h))
}

// apiHandler adds the page, the Kubernetes Dashboard and the probes to the routes of --listen.
func apiHandler(mux *http.ServeMux, page *web.Page, board *dashboard.Handler, ready *obs.Probes) http.Handler {
	page.AddTo(mux, board)
	mux.Handle("/", board) // a text for probes of the Dashboard's scraper
	for path, advice := range map[string]string{
		"/metrics": "the aggregator's own metrics are at /metrics on port 9812 (--metrics-listen)",
		"/debug":   "the debug pages are on port 9811 (--debug-listen)",
		"/apis":    "the API server serves metrics.k8s.io for Rollcall; try kubectl get --raw /apis/metrics.k8s.io/v1beta1/nodes",
	} {
		mux.Handle(path, servedElsewhere(advice))
		mux.Handle(path+"/", servedElsewhere(advice))
	}
	addProbes(mux, ready)
	return board.Before(mux)
}

// servedElsewhere responds with 404 to a path that belongs to another port.
func servedElsewhere(advice string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		apiv1.Refuse(w, apiv1.NoSuchPath(r.URL.Path, advice))
	})
}

// debugHandler serves the debug pages, the page, and the part of api that the page queries.
func debugHandler(page web.Config, api http.Handler, keys *debug.Survey, pages debug.Pages) http.Handler {
	mux := http.NewServeMux()
	page.Debug = true
	web.New(page).AddTo(mux, http.NotFoundHandler())
	mux.Handle("/api/v1/", api)
	mux.Handle("/debug/", web.Debug(debug.New(pages)))
	mux.HandleFunc("GET "+debug.KeysPage, keys.ServeOwn)
	mux.HandleFunc("GET "+debug.SurveyPath, keys.ServeAll)
	return mux
}

// nodePages returns a function that fetches the debug pages of agents. Its errors start with the
// node's outcome.
func nodePages(client *agents.Client) func(ctx context.Context, node, page, rawQuery string) (*http.Response, error) {
	return func(ctx context.Context, node, page, rawQuery string) (*http.Response, error) {
		resp, err := client.Debug(ctx, node, page, rawQuery)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", agents.Outcome(err), err)
		}
		return resp, nil
	}
}

// metricsHandler serves /metrics from metrics, or from reg if that is nil. It also serves the
// probes, because --listen may be off.
func metricsHandler(reg *prometheus.Registry, metrics prometheus.Gatherer, ready *obs.Probes, log *slog.Logger) http.Handler {
	if metrics == nil {
		metrics = reg
	}
	mux := http.NewServeMux()
	mux.Handle("/", obs.MetricsHandler(reg, metrics, log))
	addProbes(mux, ready)
	return mux
}

func addProbes(mux *http.ServeMux, ready *obs.Probes) {
	mux.Handle("GET /healthz", obs.Alive())
	mux.Handle("GET /readyz", ready.Ready())
}
