package changelog

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Metrics are those of a [Recorder] and its [Sender].
type Metrics struct {
	updates *prometheus.CounterVec
}

// NewMetrics registers the metrics.
func NewMetrics(r *Recorder, reg prometheus.Registerer) *Metrics {
	m := &Metrics{updates: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "rollcall_changelog_updates_total", Help: "Updates of change logs that were sent to agents, by result: whole or partial if stored, gap if the agent needs a whole one, or failed. Failures of a stopping agent are not counted.",
	}, []string{"result"})}
	for _, result := range []string{"whole", "partial", "gap", "failed"} {
		m.updates.WithLabelValues(result)
	}
	read := func(n *int) func() float64 {
		return func() float64 {
			r.mu.RLock()
			defer r.mu.RUnlock()
			return float64(*n)
		}
	}
	reg.MustRegister(m.updates,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "rollcall_changelog_history_bytes", Help: "Estimated size of the earlier states and the events in memory.",
		}, read(&r.bytes)),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "rollcall_changelog_budget_bytes", Help: "Limit of rollcall_changelog_history_bytes; see --state-budget.",
		}, read(&r.budget)),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "rollcall_changelog_evicted_bytes_total", Help: "Estimated size of the earlier states and the events that were dropped from memory for lack of room.",
		}, read(&r.evicted)),
	)
	return m
}

func (m *Metrics) countUpdate(u state.Update, err error) {
	result := "whole"
	switch {
	case errors.Is(err, state.ErrGap):
		result = "gap"
	case err != nil:
		result = "failed"
	case u.Partial:
		result = "partial"
	}
	m.updates.WithLabelValues(result).Inc()
}
