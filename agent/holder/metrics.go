package holder

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	transfers         *prometheus.CounterVec
	received, refused prometheus.Counter
}

func newMetrics(h *Holder, reg prometheus.Registerer) metrics {
	m := metrics{
		transfers: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_holder_transfers_total", Help: "Attempts to fetch a copy from another agent, by result: ok, failed.",
		}, []string{"result"}),
		received: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "rollcall_holder_received_bytes_total", Help: "Bytes of history received from other agents.",
		}),
		refused: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "rollcall_holder_refused_total", Help: "Requests for history that were refused because their grant was invalid or expired.",
		}),
	}
	m.transfers.WithLabelValues("ok")
	m.transfers.WithLabelValues("failed")
	gauge := func(name, help string, value func() int64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(value()) })
	}
	reg.MustRegister(m.transfers, m.received, m.refused,
		gauge("rollcall_holder_copies", "Nodes of which this agent stores a copy.", func() int64 { return int64(len(h.store.Copies())) }),
		gauge("rollcall_holder_bytes", "Size of the copies that this agent stores.", func() (total int64) {
			for _, c := range h.store.Copies() {
				total += c.Bytes
			}
			return total
		}),
		gauge("rollcall_holder_followers", "Agents that receive each new slot of this node.", func() int64 { return int64(len(h.streams.followers())) }),
	)
	return m
}
