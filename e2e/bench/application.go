package main

import (
	"bufio"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// scrapeInterval is the default of aggregators.
	scrapeInterval = 30 * time.Second
	// services is the number of Services among which all pods are divided.
	services = 10

	requestsMetric, durationMetric, gaugeMetric = "http_requests_total", "http_request_duration_seconds", "queue_length"
)

var (
	codes = []string{"200", "400", "404", "500"}
	// bounds are the default buckets of Prometheus' client libraries, in seconds.
	bounds = []string{"0.005", "0.01", "0.025", "0.05", "0.1", "0.25", "0.5", "1.0", "2.5", "5.0", "10.0", "+Inf"}
)

// A shape is the number of an application's handlers and gauges. A handler has 18 series: a counter
// for each code, and a histogram.
type shape struct{ handlers, gauges int }

// An application is a pod with made-up metrics. Every other handler is idle. Its values depend only
// on the arguments of [newApplication], and on the number of calls of advance.
type application struct {
	shape
	// target has the labels that a ServiceMonitor would add.
	target labels.Labels
	// series has the names and labels that the application exposes, grouped by metric.
	series []labels.Labels

	mu     sync.Mutex // for ServeHTTP
	random *rand.Rand
	values []float64 // of series
}

// newApplication returns the i-th pod of a cluster, after it has been replaced generation times.
func newApplication(s shape, i, generation int) *application {
	service := fmt.Sprint("service-", i%services)
	a := &application{shape: s, random: rand.New(rand.NewPCG(uint64(i), uint64(generation)))}
	a.target = labels.FromStrings(
		"namespace", fmt.Sprint("team-", i%services/2), "service", service, "job", service, "container", "app", "endpoint", "http",
		"pod", fmt.Sprintf("%s-5dc9c6f44c-%d-%d", service, i, generation),
		"instance", fmt.Sprintf("10.%d.%d.%d:8080", generation%256, i/256, i%256),
	)
	add := func(metric string, pairs ...string) {
		a.series = append(a.series, labels.FromStrings(append(pairs, model.NameLabel, metric)...))
	}
	path := func(handler int) string { return fmt.Sprint("/api/v1/resource-", handler) }
	for h := range s.handlers {
		for _, code := range codes {
			add(requestsMetric, "handler", path(h), "code", code)
		}
	}
	for h := range s.handlers {
		for _, bound := range bounds {
			add(durationMetric+"_bucket", "handler", path(h), "le", bound)
		}
		add(durationMetric+"_sum", "handler", path(h))
		add(durationMetric+"_count", "handler", path(h))
	}
	for g := range s.gauges {
		add(gaugeMetric, "queue", fmt.Sprint("queue-", g))
	}
	a.values = make([]float64, len(a.series))
	return a
}

// advance adds the requests of one scrape interval: about three a second for each busy handler.
func (a *application) advance() {
	histogramSize := len(bounds) + 2
	histograms := a.values[a.handlers*len(codes):]
	for h := 0; h < a.handlers; h += 2 {
		requests := 50 + a.random.IntN(100)
		counters := a.values[h*len(codes):][:len(codes)]
		succeeded := requests
		for c := 1; c < len(codes); c++ {
			failed := a.random.IntN(3)
			counters[c] += float64(failed)
			succeeded -= failed
		}
		counters[0] += float64(succeeded)

		histogram := histograms[h*histogramSize:][:histogramSize]
		slower := requests // than the bucket's bound
		for b := range len(bounds) - 1 {
			slower = int(float64(slower) * (0.3 + 0.5*a.random.Float64()))
			histogram[b] += float64(requests - slower)
		}
		histogram[len(bounds)-1] += float64(requests)
		histogram[len(bounds)] += float64(requests) * 0.05 * (0.5 + a.random.Float64())
		histogram[len(bounds)+1] += float64(requests)
	}
	gauges := histograms[a.handlers*histogramSize:]
	for g := range gauges {
		gauges[g] = math.Round(100 * a.random.Float64())
	}
}

// ServeHTTP writes the metrics in the text format, without compression.
func (a *application) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	out := bufio.NewWriter(w)
	previous := ""
	for i, series := range a.series {
		metric := series.Get(model.NameLabel)
		family, kind := familyOf(metric)
		if family != previous {
			fmt.Fprintf(out, "# HELP %[1]s A made-up %[2]s.\n# TYPE %[1]s %[2]s\n", family, kind)
		}
		previous = family
		var pairs []string
		series.Range(func(l labels.Label) {
			if l.Name != model.NameLabel {
				pairs = append(pairs, fmt.Sprintf("%s=%q", l.Name, l.Value))
			}
		})
		fmt.Fprintf(out, "%s{%s} %v\n", metric, strings.Join(pairs, ","), a.values[i])
	}
	_ = out.Flush() // The client may be gone.
}

// familyOf returns the name and the type in the line TYPE of an application's metric.
func familyOf(metric string) (family, kind string) {
	switch metric {
	case requestsMetric:
		return metric, "counter"
	case gaugeMetric:
		return metric, "gauge"
	}
	return durationMetric, "histogram"
}
