package journal

import (
	"maps"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// Series holds the values of each series, in order.
type Series map[labels.Labels][]kubemetrics.Span

// A Selection selects series in a period.
type Selection struct {
	period.Period
	Metrics []string
	// Namespace reports whether series with this value of the label namespace can be selected.
	Namespace func(string) bool
	Matches   func(labels.Labels) bool
}

// Selects reports whether a series meets all conditions.
func (s Selection) Selects(l labels.Labels) bool {
	return slices.Contains(s.Metrics, l.Get(model.MetricNameLabel)) && s.Namespace(l.Get("namespace")) && s.Matches(l)
}

// An AlertHistory provides [Alerts] and [AlertsForState]. It must be safe for concurrent use.
type AlertHistory interface {
	// Series returns the selected series, and the time in which some may be missing.
	Series(Selection) (Series, []coverage.Absence)
}

func isOfAlerts(metric string) bool { return metric == Alerts || metric == AlertsForState }

// Read returns the selected series, and the time in which some may be missing.
func (j *Journal) Read(s Selection) (Series, []coverage.Absence) {
	found, since := j.spans(s.Period, s.Selects)
	var absent []coverage.Absence
	for _, name := range s.Metrics {
		if s.From < since && !isOfAlerts(name) {
			absent = append(absent, coverage.Absence{Kind: name, From: s.From, To: min(s.To, since), Why: coverage.WhyOnlyInMemory})
		}
	}
	if slices.ContainsFunc(s.Metrics, isOfAlerts) {
		s.To = min(s.To, time.Now().Unix()+ahead)
		alerts, unrecorded := j.alerts.Series(s)
		maps.Copy(found, alerts)
		absent = append(absent, unrecorded...)
	}
	return found, absent
}
