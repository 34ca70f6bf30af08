package alert

import (
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
)

// Supply is the [journal.Supplier] of ALERTS, ALERTS_FOR_STATE and the number of failing rules.
func (m *Manager) Supply(add func(labels.Labels, float64)) {
	for _, a := range m.Alerts(nil) {
		b := labels.NewBuilder(a.Labels)
		add(b.Set(model.MetricNameLabel, journal.AlertsForState).Labels(), float64(a.ActiveAt.Unix()))
		add(b.Set(model.MetricNameLabel, journal.Alerts).Set("alertstate", string(a.State)).Labels(), 1)
	}
	add(labels.FromStrings(model.MetricNameLabel, journal.RulesFailing), float64(m.CountRules(Failing)))
}
