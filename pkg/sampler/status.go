package sampler

import (
	"bytes"
	"errors"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
)

// A Status describes the kubelet's last response.
type Status struct {
	// Slot is the slot of the request, in Unix seconds. It is 0 before the first request.
	Slot int64
	// Response is the last response, without the groups of its Scrape.
	Response kubelet.Response
	// Err is the error of the request, or nil.
	Err error
	// Since is the time at which the current state began.
	Since time.Time
	// Failures is the number of consecutive failed slots.
	Failures int
}

// Status returns the status of the last response.
func (s *Sampler) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.status
	st.Response.Body = bytes.Clone(st.Response.Body)
	st.Since, st.Failures = s.change.Since(), s.change.Failures()
	return st
}

// Ready returns nil once the ring has a sample.
func (s *Sampler) Ready() error {
	if _, _, ok := s.ring.Latest(); ok {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lastResult.err
}

// recordStatus stores the response for Status and logs a change of state.
func (s *Sampler) recordStatus(slot int64, a *kubelet.Response, err error) {
	s.mu.Lock()
	s.kubelet.Reuse(s.status.Response.Body)
	s.status.Slot, s.status.Response, s.status.Err = slot, *a, err
	s.status.Response.Scrape.Groups = nil
	s.mu.Unlock()
	kind := ""
	if e, ok := errors.AsType[*kubelet.Error](err); ok {
		kind = e.Kind.String()
	}
	s.change.SetKind(kind, err)
}

type metrics struct {
	scrapes      *prometheus.CounterVec
	seconds      prometheus.Histogram
	bytes        prometheus.Counter
	skipped      prometheus.Counter
	contradicted prometheus.Counter
	stale        prometheus.Counter
	fell         prometheus.Counter
	entities     prometheus.Gauge
	newest       prometheus.Gauge
}

// unexported are the metrics of all samplers without a registry.
var unexported = sync.OnceValue(func() *metrics { return registerMetrics(prometheus.NewRegistry()) })

func newMetrics(reg prometheus.Registerer) *metrics {
	if reg == nil {
		return unexported()
	}
	return registerMetrics(reg)
}

func registerMetrics(reg prometheus.Registerer) *metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	m := &metrics{
		scrapes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_kubelet_requests_total",
			Help: "Requests to the kubelet by form (light, full) and result (ok, or the kind of failure).",
		}, []string{"form", "result"}),
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "rollcall_kubelet_request_seconds",
			Help:    "Duration of requests to the kubelet.",
			Buckets: []float64{.01, .03, .1, .3, 1, 3, 10},
		}),
		bytes:        counter("rollcall_kubelet_bytes_total", "Bytes of successful kubelet responses."),
		skipped:      counter("rollcall_kubelet_skipped_total", "Invalid parts of successful responses that were skipped; see /debug/summary."),
		contradicted: counter("rollcall_kubelet_doubted_cpu_total", "CPU rates of the kubelet that its CPU counter contradicts. The mean from the counter replaces them, if it is known."),
		stale:        counter("rollcall_kubelet_old_samples_total", "Samples dropped because they were minutes old, out of order, or in the future after the clock was set back."),
		fell:         counter("rollcall_kubelet_fallen_counters_total", "Samples in which a counter of the kubelet fell without a restart, and was corrected."),
		entities: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "rollcall_entities", Help: "Entities (node, pods, containers) in the newest sample.",
		}),
		newest: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "rollcall_newest_sample_slot_seconds", Help: "Slot of the newest sample that is on disk, in Unix seconds.",
		}),
	}
	reg.MustRegister(m.scrapes, m.seconds, m.bytes, m.skipped, m.contradicted, m.stale, m.fell, m.entities, m.newest)
	return m
}

func (m *metrics) fetched(form kubelet.Form, a kubelet.Response, err error) {
	result := "ok"
	if e, ok := errors.AsType[*kubelet.Error](err); ok {
		result = e.Kind.String()
	} else if err != nil {
		result = "error"
	}
	m.scrapes.WithLabelValues(form.String(), result).Inc()
	m.seconds.Observe(a.Took.Seconds())
	if err == nil {
		m.bytes.Add(float64(len(a.Body)))
		m.skipped.Add(float64(len(a.Skipped)))
	}
}
