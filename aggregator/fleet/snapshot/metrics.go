package snapshot

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	rounds  prometheus.Counter
	seconds prometheus.Histogram
}

func newMetrics(reg prometheus.Registerer, s *Snapshot) *metrics {
	m := &metrics{
		rounds: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "rollcall_snapshot_flights_total",
			Help: "Queries to all nodes for their newest sample.",
		}),
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "rollcall_snapshot_flight_seconds",
			Help:    "Duration of queries to all nodes for their newest sample.",
			Buckets: []float64{.01, .03, .1, .3, .6, 1, 1.5, 2, 3, 5, 10},
		}),
	}
	gauge := func(name, help string, value func(*View) int) prometheus.GaugeFunc {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			return float64(value(s.current.Load()))
		})
	}
	reg.MustRegister(m.rounds, m.seconds,
		gauge("rollcall_snapshot_slot_seconds", "Slot of the snapshot, in Unix seconds; 0 if there is none yet.",
			func(v *View) int { return int(v.slot) }),
		gauge("rollcall_snapshot_nodes", "Nodes with values of the snapshot's slot.", func(v *View) int { return v.ok }),
		gauge("rollcall_snapshot_missing_nodes", "Nodes without values of the snapshot's slot.", func(v *View) int { return len(v.expected) - v.ok }),
		gauge("rollcall_snapshot_pods", "Pods with values in the snapshot.", func(v *View) int { return v.stats.pods }),
		gauge("rollcall_snapshot_bytes", "Size of the snapshot's encoded values.", func(v *View) int { return v.stats.bytes }),
		gauge("rollcall_snapshot_directory_size", "Pairs of a pod and a node that has samples of it.", func(v *View) int { return v.stats.locations }))
	return m
}
