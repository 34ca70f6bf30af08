package placement

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

// metrics holds the metrics of a keeper.
type metrics struct {
	short, uncopied, needed prometheus.Gauge
	copies                  *prometheus.GaugeVec
	orders                  *prometheus.CounterVec
	failures                prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) *metrics {
	m := &metrics{
		short:    prometheus.NewGauge(prometheus.GaugeOpts{Name: "rollcall_placement_short_nodes", Help: "Nodes, living or departed, with fewer complete copies on staying agents than --copies."}),
		uncopied: prometheus.NewGauge(prometheus.GaugeOpts{Name: "rollcall_placement_uncopied_nodes", Help: "Nodes, living or departed, without a complete copy on a staying agent. It is 0 with --copies=0."}),
		needed:   prometheus.NewGauge(prometheus.GaugeOpts{Name: "rollcall_placement_needed_bytes", Help: "Size of the copies for which no holder has room."}),
		copies:   prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "rollcall_placement_copies", Help: "Copies on live agents, by state: complete, making, stalled, trimmed, surplus or rejected."}, []string{"state"}),
		orders:   prometheus.NewCounterVec(prometheus.CounterOpts{Name: "rollcall_placement_orders_total", Help: "Orders that agents have accepted, by kind: hold, renew, keep, drop or release."}, []string{"kind"}),
		failures: prometheus.NewCounter(prometheus.CounterOpts{Name: "rollcall_placement_failures_total", Help: "Requests with orders that failed."}),
	}
	reg.MustRegister(m.short, m.uncopied, m.needed, m.copies, m.orders, m.failures)
	m.countOrders(&copies.Orders{})
	return m
}

func (m *metrics) setStatus(s *Status) {
	m.short.Set(float64(s.Short))
	m.uncopied.Set(float64(s.Uncopied))
	m.needed.Set(float64(s.NeededBytes))
	for state, n := range map[string]int{
		"complete": s.Complete, "making": s.Making, "stalled": s.Stalled, "trimmed": s.Trimmed, "surplus": s.Surplus, "rejected": s.Rejected,
	} {
		m.copies.WithLabelValues(state).Set(float64(n))
	}
}

func (m *metrics) countOrders(o *copies.Orders) {
	fetches := 0
	for _, h := range o.Hold {
		fetches += min(1, len(h.From))
	}
	for kind, n := range map[string]int{
		"hold": fetches, "renew": len(o.Hold) - fetches, "keep": len(o.Keep), "drop": len(o.Drop), "release": int(bit(o.Release)),
	} {
		m.orders.WithLabelValues(kind).Add(float64(n))
	}
}
