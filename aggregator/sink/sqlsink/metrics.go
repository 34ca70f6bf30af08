package sqlsink

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	rows   *prometheus.CounterVec
	lost   *prometheus.CounterVec
	newest *prometheus.GaugeVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	m := &metrics{
		rows: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_sql_rows_total", Help: "Rows that this aggregator has inserted.",
		}, []string{"table"}),
		lost: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_sql_lost_slots_total", Help: "Slots of single nodes that this aggregator could not backfill, because their history is lost.",
		}, []string{"table"}),
		newest: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "rollcall_sql_newest_slot_seconds", Help: "Newest slot in the table, written by any aggregator, in Unix seconds.",
		}, []string{"table"}),
	}
	reg.MustRegister(m.rows, m.lost, m.newest)
	return m
}
