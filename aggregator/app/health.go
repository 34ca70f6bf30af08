package app

import (
	"context"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/forecast"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// wireHealth supplies Rollcall's own health to PromQL, if alerts are on.
func (w *wiring) wireHealth(context.Context) error {
	if w.rules == nil {
		return nil
	}
	j, alerts, sink := w.cfg.PromQL.Journal, w.alerting, w.sql
	j.Begun = alerts.restored
	j.Add(alerts.manager.Supply)
	j.Add(alerts.unusable.Supply)
	j.Add(lostHistory(w.fleet))
	j.Add(retentionNeeds(w.forecast))
	j.Add(w.plane.supply)
	j.Add(w.senders.Supply)
	j.Add(func(add func(labels.Labels, float64)) {
		add(labels.FromStrings(model.MetricNameLabel, journal.RuleSourcesFailing), float64(len(alerts.loadErrors())))
		if sink != nil {
			add(labels.FromStrings(model.MetricNameLabel, journal.SinkFailing, journal.SinkLabel, "sql"), oneIf(sink.Failing()))
		}
		failing := map[string]bool{} // Names omit secrets, so they may repeat.
		for _, d := range alerts.notifier.Destinations() {
			failing[d.Name] = failing[d.Name] || d.Error != ""
		}
		for name, fails := range failing {
			add(labels.FromStrings(model.MetricNameLabel, journal.NotificationsFailing, journal.ReceiverLabel, name), oneIf(fails))
		}
	})
	if w.services.Series != nil {
		j.Add(w.services.Series)
	}
	w.run(func(ctx context.Context) { j.Run(ctx, w.cfg.Resolution) })
	return nil
}

// lostHistory returns the supplier of the time that each node has lost in the last hour. The hour ends
// at a full minute, so that all aggregators have the same values.
func lostHistory(f *fleet.Fleet) journal.Supplier {
	var end int64
	var lost map[string]int64
	var undecided []string
	return func(add func(labels.Labels, float64)) {
		if minute := time.Now().Truncate(time.Minute).Unix(); minute != end {
			end = minute
			lost, undecided = f.Lost(period.Period{From: minute - 3600, To: minute})
		}
		for node, seconds := range lost {
			add(labels.FromStrings(model.MetricNameLabel, journal.HistoryLost, journal.NodeLabel, node), float64(seconds))
		}
		for _, node := range undecided {
			add(labels.FromStrings(model.MetricNameLabel, journal.HistoryLost, journal.NodeLabel, node), journal.Undecided)
		}
	}
}

// retentionNeeds returns the supplier of the limits that may not last for the retention.
func retentionNeeds(limits *forecast.Forecast) journal.Supplier {
	return func(add func(labels.Labels, float64)) {
		shortages, err := limits.Shortages()
		if err != nil {
			add(labels.FromStrings(model.MetricNameLabel, journal.RetentionNeed), journal.Undecided)
		}
		for _, s := range shortages {
			add(labels.FromStrings(model.MetricNameLabel, journal.RetentionNeed, journal.LimitLabel, string(s.Limit)), s.Need)
		}
	}
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
