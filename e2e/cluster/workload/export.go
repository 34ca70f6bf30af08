package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"time"

	"github.com/spf13/pflag"
)

// requestRate is the simulated load, in requests per second.
const requestRate = 100

// export serves the metrics of an application under a constant load.
func export() command {
	flags := pflag.NewFlagSet("export", pflag.ContinueOnError)
	listen := flags.String("listen", ":8080", "address; if TOKEN is set in the environment, requests need that bearer token")
	var a application
	flags.StringVar(&a.prefix, "prefix", "app", "first word of the metrics' names")
	flags.Float64Var(&a.errors, "errors", 0.01, "share of the requests that fail")
	flags.DurationVar(&a.latency, "latency", 100*time.Millisecond, "mean duration of a request")
	return command{flags, func(ctx context.Context) error {
		began, token := time.Now(), os.Getenv("TOKEN")
		mux := http.NewServeMux()
		mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
			if token != "" && r.Header.Get("Authorization") != "Bearer "+token {
				http.Error(w, "wrong token", http.StatusUnauthorized)
				return
			}
			w.Header().Set("Content-Type", "text/plain; version=0.0.4")
			a.write(w, time.Since(began))
		})
		return serveHTTP(ctx, *listen, mux)
	}}
}

// An application has requests with exponentially distributed durations.
type application struct {
	prefix  string
	errors  float64
	latency time.Duration
}

// write writes the metrics after some uptime. Counters are not rounded, so their ratios are the same in any period.
func (a *application) write(w io.Writer, uptime time.Duration) {
	family := func(name, kind, help string) {
		fmt.Fprintf(w, "# HELP %[1]s_%[2]s %[4]s\n# TYPE %[1]s_%[2]s %[3]s\n", a.prefix, name, kind, help)
	}
	sample := func(series string, value float64) { fmt.Fprintf(w, "%s_%s %g\n", a.prefix, series, value) }
	requests, mean := requestRate*uptime.Seconds(), a.latency.Seconds()

	family("requests_total", "counter", "Requests by status code.")
	sample(`requests_total{code="200"}`, requests*(1-a.errors))
	sample(`requests_total{code="500"}`, requests*a.errors)

	family("request_duration_seconds", "histogram", "Duration of requests.")
	for _, bound := range []float64{0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, math.Inf(1)} {
		sample(fmt.Sprintf(`request_duration_seconds_bucket{le="%g"}`, bound), requests*(1-math.Exp(-bound/mean)))
	}
	sample("request_duration_seconds_sum", requests*mean)
	sample("request_duration_seconds_count", requests)

	family("requests_in_flight", "gauge", "Requests that are being served.")
	sample("requests_in_flight", requestRate*mean)

	family("upstream_info", "gauge", "The upstream, in labels that a target has too.")
	sample(`upstream_info{namespace="bank",service="ledger"}`, 1)

	family("debug_info", "gauge", "A metric for monitors to drop.")
	sample("debug_info", 1)
}
