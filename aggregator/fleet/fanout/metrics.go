package fanout

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

type metrics struct {
	answers      *prometheus.CounterVec // outcome
	querySeconds prometheus.Histogram
	nodeSeconds  prometheus.Histogram
	refused      prometheus.Counter
	probesOK     prometheus.Counter
	probesFailed prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, f *Fanout) *metrics {
	probes := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "rollcall_fanout_probes_total",
		Help: "Probes of failed nodes, by result: ok, failed.",
	}, []string{"result"})
	m := &metrics{
		probesOK:     probes.WithLabelValues("ok"),
		probesFailed: probes.WithLabelValues("failed"),
		refused: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "rollcall_fanout_refused_total",
			Help: "Queries refused because too many others were running.",
		}),
		answers: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_fanout_answers_total",
			Help: "Nodes included in queries, by outcome.",
		}, []string{"outcome"}),
		querySeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "rollcall_fanout_seconds",
			Help:    "Duration of a query to all its nodes.",
			Buckets: []float64{.003, .01, .03, .1, .3, .6, 1, 1.5, 2, 3, 5, 10, 30},
		}),
		nodeSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "rollcall_fanout_node_seconds",
			Help:    "Duration of the request to one node, including failed requests.",
			Buckets: []float64{.0003, .001, .003, .01, .03, .1, .3, 1, 1.5, 3},
		}),
	}
	reg.MustRegister(m.answers, m.querySeconds, m.nodeSeconds, m.refused, probes,
		gauge("waiting", "Queries waiting because too many others are running.", func() float64 {
			return float64(f.admission.waiting.Load() + f.longAdmission.waiting.Load())
		}),
		gauge("in_flight", "Running requests to nodes.", func() float64 { return float64(f.inFlight.Load()) }),
		gauge("held_bytes", "Bytes of responses that are being read or written.", func() float64 { return float64(f.held.Load()) }),
		gauge("reserved_bytes", "Bytes of memory that PromQL and workload queries have reserved.", func() float64 { return float64(f.memory.Reserved()) }),
		gauge("breakers", "Failed nodes whose circuit breaker is open or half open.", func() float64 {
			return float64(f.history.broken())
		}))
	for _, o := range []coverage.Outcome{
		coverage.OK, coverage.Truncated, coverage.Timeout, coverage.Refused, coverage.Unauthorized, coverage.VersionSkew,
		coverage.NotInRoster, coverage.Dead, coverage.OverBudget, coverage.Canceled,
	} {
		m.answers.WithLabelValues(string(o))
	}
	return m
}

// add records a finished query.
func (m *metrics) add(results []Result, outcomes map[coverage.Outcome]int, took time.Duration) {
	for o, n := range outcomes {
		m.answers.WithLabelValues(string(o)).Add(float64(n))
	}
	for i := range results {
		if results[i].Asked {
			m.nodeSeconds.Observe(results[i].Elapsed.Seconds())
		}
	}
	m.querySeconds.Observe(took.Seconds())
}

// probed counts a probe by its result, and returns the result.
func (m *metrics) probed(healthy bool) bool {
	if healthy {
		m.probesOK.Inc()
	} else {
		m.probesFailed.Inc()
	}
	return healthy
}

func gauge(name, help string, value func() float64) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "rollcall_fanout_" + name, Help: help}, value)
}
