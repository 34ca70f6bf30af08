package main

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"sync"
	"time"

	"github.com/spf13/pflag"
)

// healthRate is the rate of requests that do not depend on the load, per second.
const healthRate = 1000

// load serves the metrics of an application whose load a test changes.
func load() command {
	flags := pflag.NewFlagSet("load", pflag.ContinueOnError)
	listen := flags.String("listen", ":8080", "address; PUT /load changes the load, and PUT /status the HTTP status of /metrics")
	s := &loadedServer{
		status:  http.StatusOK,
		updated: time.Now(),
		// Loads of 10 and 150 are in the middle of their buckets, so their estimated medians are exact.
		buckets: []bucket{{maxSeconds: 0.02}, {maxSeconds: 0.1}, {maxSeconds: 0.2}, {maxSeconds: math.Inf(1)}},
	}
	flags.IntVar(&s.load, "load", 10, "checkouts per second, length of the queue, and duration of a request in milliseconds")
	return command{flags, func(ctx context.Context) error {
		mux := http.NewServeMux()
		mux.HandleFunc("GET /metrics", s.serveMetrics)
		mux.HandleFunc("PUT /load", s.setter(&s.load))
		mux.HandleFunc("PUT /status", s.setter(&s.status))
		return serveHTTP(ctx, *listen, mux)
	}}
}

// A loadedServer has a counter, a gauge and a histogram that follow its load.
type loadedServer struct {
	mu     sync.Mutex
	load   int
	status int

	// updated is the time up to which the counters below have counted.
	updated      time.Time
	checkouts    float64
	healthChecks float64
	buckets      []bucket
}

// A bucket counts the requests up to a duration.
type bucket struct {
	maxSeconds float64
	requests   float64
}

// advance counts the requests since its last call. The caller must hold s.mu.
func (s *loadedServer) advance() {
	now := time.Now()
	seconds := now.Sub(s.updated).Seconds()
	s.updated = now
	s.checkouts += float64(s.load) * seconds
	s.healthChecks += healthRate * seconds
	duration := time.Duration(s.load) * time.Millisecond
	for i, b := range s.buckets {
		if duration.Seconds() <= b.maxSeconds {
			s.buckets[i].requests += float64(s.load+healthRate) * seconds
		}
	}
}

// setter returns a handler that stores the number in a request's body in a field of s.
func (s *loadedServer) setter(field *int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var n int
		if _, err := fmt.Fscan(http.MaxBytesReader(w, r.Body, 100), &n); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.advance()
		*field = n
	}
}

func (s *loadedServer) serveMetrics(w http.ResponseWriter, _ *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.status != http.StatusOK {
		w.WriteHeader(s.status)
		return
	}
	s.advance()
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	fmt.Fprintln(w, "# TYPE web_requests_total counter")
	fmt.Fprintln(w, `web_requests_total{handler="checkout"}`, s.checkouts)
	fmt.Fprintln(w, `web_requests_total{handler="health"}`, s.healthChecks)
	fmt.Fprintln(w, "# TYPE web_queue_length gauge")
	fmt.Fprintln(w, "web_queue_length", s.load)
	fmt.Fprintln(w, "# TYPE web_request_duration_seconds histogram")
	for _, b := range s.buckets {
		fmt.Fprintf(w, "web_request_duration_seconds_bucket{le=\"%g\"} %g\n", b.maxSeconds, b.requests)
	}
}
