package promql

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// eachSupplied calls each with the selector's series in the journal. A selector of these metrics alone
// gets a warning for the time that was not recorded. Any selector gets one for the time in which a matching
// series is [journal.Undecided].
func (q *querier) eachSupplied(ctx context.Context, m selector.Selector, p period.Period, set *seriesset.Set, each spanFunc) error {
	if len(m.Supplied) == 0 {
		return nil
	}
	visible, err := q.fleet.Policy().Scope(ctx).Alerts(ctx)
	if isHidden(err) {
		return nil
	}
	if err != nil {
		return err
	}
	found, absent := q.cfg.Journal.Read(journal.Selection{
		Period:  p,
		Metrics: m.Supplied,
		Namespace: func(name string) bool {
			return ctx.Err() == nil && visible(name) && m.Matchers.Match("namespace", name)
		},
		Matches: m.Matchers.MatchSeries,
	})
	var covered coverage.Coverage
	for _, l := range slices.SortedFunc(maps.Keys(found), labels.Compare) {
		var known []kubemetrics.Span
		for _, span := range found[l] {
			if span.Value != journal.Undecided {
				known = append(known, span)
				continue
			}
			metric := l.Get(model.NameLabel)
			covered.Unwatched = append(covered.Unwatched, coverage.Absence{
				Kind: metric, From: span.From, To: span.To, Why: journal.WhyUndecided(metric),
			})
		}
		if len(known) == 0 {
			continue
		}
		if err := each(l, known); err != nil {
			return err
		}
	}
	if len(m.Supplied) == m.CountKnown() {
		covered.Unwatched = append(covered.Unwatched, q.relevantAbsences(m.Matchers, absent)...)
	}
	return cmp.Or(ctx.Err(), q.reportMissing(&covered, set))
}

// relevantAbsences returns the unrecorded periods that concern a selector. As for samples, the time before the history is not missing.
func (q *querier) relevantAbsences(ms model.Matchers, all []coverage.Absence) (relevant []coverage.Absence) {
	for _, a := range all {
		if a.Why == coverage.WhyOnlyInMemory {
			a.From = max(a.From, q.fleet.KnownSince(a.From))
		}
		if a.From < a.To && isAbout(ms, a.Kind) {
			relevant = append(relevant, a)
		}
	}
	return relevant
}

// isAbout reports whether a selector that matches the name of a supplied metric is meant for it. A selector without a name,
// as for the values of the label service, must require the labels of that metric.
func isAbout(ms model.Matchers, metric string) bool {
	if len(ms.Only(model.NameLabel)) > 0 {
		return true
	}
	if metric == journal.Alerts || metric == journal.AlertsForState { // They may have any label.
		return !ms.Match(labels.AlertName, "") || !ms.Match("alertstate", "")
	}
	return !slices.ContainsFunc(ms, func(m *labels.Matcher) bool { return !m.Matches("") && !journal.HasLabel(metric, m.Name) })
}
