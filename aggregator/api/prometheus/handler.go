package prometheus

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// strictPath is the prefix of routes at which missing nodes are an error. It is for clients that
// act on results and ignore warnings.
const strictPath = "/strict"

// A Handler serves Prometheus' HTTP API. It is safe for concurrent use.
type Handler struct {
	evaluator   *promql.Evaluator
	alerts      *alerts.Source
	scraping    Scraping // nil if scraping is off
	started     time.Time
	compressing apiv1.CompressionLimit
	queries     *prometheus.CounterVec
	seconds     prometheus.Histogram

	scrapeInterval time.Duration // 0 if scraping is off
}

// New returns a handler, and registers its metrics with reg.
func New(evaluator *promql.Evaluator, rules *alerts.Source, reg prometheus.Registerer) *Handler {
	h := &Handler{
		evaluator: evaluator, alerts: rules, started: time.Now().UTC(),
		queries: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_promql_queries_total",
			Help: "PromQL queries by result: success, or Prometheus' type of the error (bad_data, execution, timeout, canceled, unavailable).",
		}, []string{"result"}),
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "rollcall_promql_query_seconds", Help: "Duration of PromQL queries, without writing their results.",
			Buckets: []float64{.003, .01, .03, .1, .3, 1, 3, 10},
		}),
	}
	reg.MustRegister(h.queries, h.seconds)
	return h
}

// SetScraping makes the handler list scraped targets. It must be called before the other methods.
func (h *Handler) SetScraping(s Scraping) { h.scraping = s }

// SetScrapeInterval sets the interval of the targets that set none. It must be called before [Handler.WithFleet]
// and [Handler.AddTo].
func (h *Handler) SetScrapeInterval(interval time.Duration) { h.scrapeInterval = interval }

// WithFleet returns a handler for another port, which shares the metrics of h. See
// [promql.Evaluator.WithFleet].
func (h *Handler) WithFleet(fleet promql.Fleet, rules *alerts.Source) *Handler {
	return &Handler{
		evaluator: h.evaluator.WithFleet(fleet), alerts: rules, scraping: h.scraping, scrapeInterval: h.scrapeInterval,
		started: h.started, queries: h.queries, seconds: h.seconds,
	}
}

// AddTo adds the routes to mux. They are at the root, beside Rollcall's own /api/v1, and under
// /prometheus for clients that need a path. Both also exist with the suffix /strict.
func (h *Handler) AddTo(mux obs.Mux) {
	status := func(data func() any) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { succeed(w, data(), nil) }
	}
	constant := func(data any) http.HandlerFunc { return status(func() any { return data }) }
	for _, prefix := range []string{"", "/prometheus", strictPath, "/prometheus" + strictPath} {
		strict := prefix == strictPath || prefix == "/prometheus"+strictPath
		on := func(methods []string, path string, serve http.HandlerFunc) {
			mux.Handle(prefix+path, allow(methods, apiv1.Compressed(serve)))
		}
		with := func(serve endpoint) http.HandlerFunc {
			return func(w http.ResponseWriter, r *http.Request) { h.serve(w, r, promql.Options{Strict: strict}, serve) }
		}
		get, both := []string{http.MethodGet, http.MethodHead}, []string{http.MethodGet, http.MethodHead, http.MethodPost}
		on(both, "/api/v1/query", with((*call).query))
		on(both, "/api/v1/query_range", with((*call).queryRange))
		on(both, "/api/v1/query_exemplars", constant([]any{}))
		on(both, "/api/v1/format_query", with((*call).formatQuery))
		on(both, "/api/v1/parse_query", with((*call).parseQuery))
		on(both, "/api/v1/series", with((*call).series))
		on(both, "/api/v1/labels", with((*call).labelNames))
		on(get, "/api/v1/label/{name}/values", with((*call).labelValues))
		on(get, "/api/v1/metadata", with((*call).metadata))
		on(get, "/api/v1/rules", with((*call).rules))
		on(both, "/api/v1/rules/replay", func(w http.ResponseWriter, r *http.Request) {
			h.serve(w, r, promql.Options{Timeout: h.evaluator.BulkTimeout()}, (*call).replay)
		})
		on(get, "/api/v1/alerts", with((*call).alerts))
		on(get, "/api/v1/alerts/history", with((*call).alertHistory))
		on(get, "/api/v1/silences", with((*call).silences))
		on(get, "/api/v1/alertmanagers", with((*call).alertmanagers))
		on(get, "/api/v1/targets", with((*call).targets))
		on(get, "/api/v1/scrape_pools", with((*call).scrapePools))
		on(get, "/api/v1/features", constant(h.evaluator.Settings().Features))
		on(get, "/api/v1/status/buildinfo", status(buildInfo))
		on(get, "/api/v1/status/runtimeinfo", status(h.runtimeInfo))
		on(get, "/api/v1/status/config", status(h.config))
		on(get, "/api/v1/status/flags", status(h.flags))
		on(get, "/api/v1/status/tsdb", with((*call).cardinality))
		// A scrape streams many families in turn, and the scraper has its own timeout.
		on(get, "/federate", func(w http.ResponseWriter, r *http.Request) {
			h.serve(w, r, promql.Options{Strict: strict, Timeout: h.evaluator.BulkTimeout()}, (*call).federate)
		})
		on([]string{http.MethodPost}, "/api/v1/read", with((*call).read))
		on(get, "/-/healthy", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("Rollcall is healthy.\n")) })
	}
}

// allow passes requests with one of the methods to h, and responds to all others. The mux cannot
// do that, because it would pass them to a route that matches any path.
//
// OPTIONS gets no CORS headers. They would let any web page read the port without authentication,
// for example while a user forwards it.
func allow(methods []string, h http.Handler) http.Handler {
	allowed := strings.Join(methods, ", ") + ", " + http.MethodOptions
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if slices.Contains(methods, r.Method) {
			h.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Allow", allowed)
		if r.Method == http.MethodOptions {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		send(w, http.StatusMethodNotAllowed, envelope{Status: "error", ErrorType: "bad_data", Error: "the method is not one of " + allowed})
	})
}
