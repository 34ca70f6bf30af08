package alert

import (
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
)

// Supply is the [journal.Supplier] of the number of failing rules.
func (m *Manager) Supply(add func(labels.Labels, float64)) {
	add(labels.FromStrings(model.MetricNameLabel, journal.RulesFailing), float64(m.CountRules(Failing)))
}
