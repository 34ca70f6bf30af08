package history

import (
	"cmp"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

const stateLabel = "alertstate"

// Series implements [journal.AlertHistory]. As in Prometheus, there are no samples while no aggregator ran.
func (r Reader) Series(s journal.Selection) (journal.Series, []coverage.Absence) {
	result := r.Read(s.Period, s.Namespace)
	running := result.running.Within(s.Period)
	found := journal.Series{}
	add := func(series labels.Labels, during period.Set, value float64) {
		for _, p := range during.Intersect(running) {
			found[series] = append(found[series], kubemetrics.Span{Period: p, Value: value})
		}
	}
	for l, episodes := range result.Episodes {
		b := labels.NewBuilder(l)
		forState := b.Set(model.MetricNameLabel, journal.AlertsForState).Labels()
		b.Set(model.MetricNameLabel, journal.Alerts)
		pending := b.Set(stateLabel, string(alert.Pending)).Labels()
		firing := b.Set(stateLabel, string(alert.Firing)).Labels()
		for _, e := range episodes {
			add(forState, period.Of(e.Period), float64(e.From))
			add(pending, e.Pending(), 1)
			add(firing, e.Firing, 1)
		}
	}
	for series, spans := range found {
		if s.Selects(series) {
			found[series] = withoutOverlaps(spans)
		} else {
			delete(found, series)
		}
	}
	return found, result.absences()
}

// withoutOverlaps sorts the spans of a series. They overlap if alerts differ only in a label that the series replaces.
func withoutOverlaps(spans []kubemetrics.Span) []kubemetrics.Span {
	slices.SortFunc(spans, func(a, b kubemetrics.Span) int { return cmp.Compare(a.From, b.From) })
	kept := spans[:1]
	for _, span := range spans[1:] {
		span.From = max(span.From, kept[len(kept)-1].To)
		if !span.Empty() {
			kept = append(kept, span)
		}
	}
	return kept
}

func (r Result) absences() []coverage.Absence {
	var all []coverage.Absence
	for _, p := range r.Unrecorded {
		all = append(all, coverage.Absence{Kind: journal.Alerts, From: p.From, To: p.To, Why: coverage.WhyAlertsUnrecorded})
	}
	for _, p := range r.Cut {
		all = append(all, coverage.Absence{Kind: journal.Alerts, From: p.From, To: p.To, Why: coverage.WhyAlertsCut})
	}
	return coverage.Merge(all)
}
