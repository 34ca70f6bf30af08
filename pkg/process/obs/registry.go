package obs

import (
	"fmt"
	"log/slog"
	"net/http"
	"runtime"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// maxScrapes limits concurrent scrapes; further ones get a 503. The metrics
// port is open to the whole cluster, and each response is gathered in memory.
// The limit leaves room for two Prometheus replicas and a manual request.
const maxScrapes = 4

// NewRegistry returns a registry with the Go runtime metrics, the process
// metrics and rollcall_build_info. That gauge is always 1. Its labels are the
// component ("agent" or "aggregator"), the binary's version and the Go version.
func NewRegistry(component, version string) *prometheus.Registry {
	info := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "rollcall_build_info",
		Help: "Always 1. The labels identify the build.",
		ConstLabels: prometheus.Labels{
			"component": component,
			"version":   version,
			"goversion": runtime.Version(),
		},
	})
	info.Set(1)

	reg := prometheus.NewRegistry()
	reg.MustRegister(
		info,
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return reg
}

// MetricsHandler serves the metrics of g, which usually is reg, in the
// Prometheus formats. If a collector fails, the other metrics are still served.
// The failure is logged as a warning and counted in
// promhttp_metric_handler_errors_total, which is registered with reg.
func MetricsHandler(reg prometheus.Registerer, g prometheus.Gatherer, log *slog.Logger) http.Handler {
	return promhttp.HandlerFor(g, promhttp.HandlerOpts{
		ErrorLog:            gatherLog{log},
		ErrorHandling:       promhttp.ContinueOnError,
		Registry:            reg,
		MaxRequestsInFlight: maxScrapes,
	})
}

// LimitScrapes applies the concurrency limit of [MetricsHandler] to h, and
// responds with 503 above it. Use it for metrics that do not come from a
// registry.
func LimitScrapes(h http.Handler) http.Handler {
	running := make(chan struct{}, maxScrapes)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case running <- struct{}{}:
			defer func() { <-running }()
			h.ServeHTTP(w, r)
		default:
			http.Error(w, fmt.Sprintf("%d scrapes are already in progress; try again", maxScrapes), http.StatusServiceUnavailable)
		}
	})
}

// gatherLog adapts a slog.Logger to promhttp.Logger.
type gatherLog struct{ log *slog.Logger }

func (l gatherLog) Println(v ...any) {
	l.log.Warn("metrics are incomplete", "err", fmt.Sprint(v...))
}
