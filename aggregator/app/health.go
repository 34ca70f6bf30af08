package app

import (
	"context"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/sqlsink"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// wireJournal supplies ALERTS and Rollcall's own health to PromQL. sink may be nil.
func (a *Aggregator) wireJournal(journal *promql.Journal, interval time.Duration, alerts alerting, rules *rule.Loader, sink *sqlsink.Sink) {
	journal.Begun = alerts.restored
	journal.Add(alerts.manager.Supply)
	journal.Add(lostHistory(a.fleet))
	journal.Add(func(add func(labels.Labels, float64)) {
		add(labels.FromStrings(model.MetricNameLabel, promql.RuleSourcesFailing), float64(len(rules.Errors())))
		if sink != nil {
			add(labels.FromStrings(model.MetricNameLabel, promql.SinkFailing, "sink", "sql"), oneIf(sink.Failing()))
		}
		failing := map[string]bool{} // Names omit secrets, so they may repeat.
		for _, d := range alerts.notifier.Destinations() {
			failing[d.Name] = failing[d.Name] || d.Error != ""
		}
		for name, fails := range failing {
			add(labels.FromStrings(model.MetricNameLabel, promql.NotificationsFailing, "receiver", name), oneIf(fails))
		}
	})
	a.work = append(a.work, func(ctx context.Context) { journal.Run(ctx, interval) })
}

// lostHistory returns the supplier of the time that each node has lost in the last hour. The hour ends
// at a full minute, so that all aggregators have the same values.
func lostHistory(f *fleet.Fleet) promql.Supplier {
	var end int64
	var lost map[string]int64
	return func(add func(labels.Labels, float64)) {
		if minute := time.Now().Truncate(time.Minute).Unix(); minute != end {
			end, lost = minute, f.Lost(period.Period{From: minute - 3600, To: minute})
		}
		for node, seconds := range lost {
			add(labels.FromStrings(model.MetricNameLabel, promql.HistoryLost, "node", node), float64(seconds))
		}
	}
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
