package api

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// Series returns the handler of /metrics/series, which serves the newest values of the node's
// labelled series. The parameter source, which may be repeated, limits them to some sources.
func Series(target exposition.Target, r labelled.Reader, log *slog.Logger) http.Handler {
	reading := obs.NewTransitionLog(log, "series for Prometheus")
	return obs.LimitScrapes(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		sources, err := requestedSources(req.URL.Query()["source"])
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		ctx, cancel := context.WithTimeout(req.Context(), resourceTimeout)
		defer cancel()
		families, err := target.Stored(ctx, r, sources, time.Now())
		if req.Context().Err() != nil {
			return // the client has disconnected
		}
		reading.Set(err)
		if err != nil {
			http.Error(w, "The series cannot be read: "+sentence(err.Error()), http.StatusServiceUnavailable)
			return
		}
		gatherer := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return families, nil })
		// Without OpenMetrics, which has no counters whose names lack _total.
		promhttp.HandlerFor(gatherer, promhttp.HandlerOpts{}).ServeHTTP(w, req)
	}))
}

// requestedSources parses the values of the parameter source. Without any, it returns all sources.
func requestedSources(names []string) ([]labelled.Source, error) {
	if len(names) == 0 {
		return labelled.Sources(), nil
	}
	var sources []labelled.Source
	for _, name := range names {
		if !slices.Contains(labelled.Sources(), labelled.Source(name)) {
			return nil, fmt.Errorf("unknown source %q: use one of %v, and repeat the parameter for several", name, labelled.Sources())
		}
		sources = append(sources, labelled.Source(name))
	}
	return sources, nil
}
