package alert

import (
	"slices"
	"sync"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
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

// recordingsOf returns the recording rules of some groups.
func recordingsOf(groups []rule.Group) *recording.Set { return recording.NewSet(recordsIn(groups)) }

// recordsIn returns the recording rules of some groups.
func recordsIn(groups []rule.Group) (all []recording.Rule) {
	for _, g := range groups {
		for _, r := range g.Rules {
			if r.Record != "" {
				all = append(all, recording.Rule{Name: r.Record, Expr: r.Expr, Labels: r.Labels, Namespace: g.Namespace})
			}
		}
	}
	return all
}

// Recordings returns the function for [promql.Config.Recordings]. It parses the rules again only when
// the loader has replaced a group.
func Recordings(loader *rule.Loader) func() *recording.Set {
	var (
		mu     sync.Mutex
		parsed []rule.Group
		set    *recording.Set
	)
	same := func(a, b rule.Group) bool { // The rules of a group are never modified.
		return a.Namespace == b.Namespace && len(a.Rules) == len(b.Rules) && (len(a.Rules) == 0 || &a.Rules[0] == &b.Rules[0])
	}
	return func() *recording.Set {
		mu.Lock()
		defer mu.Unlock()
		if groups := loader.Groups(); !slices.EqualFunc(groups, parsed, same) {
			parsed, set = groups, recordingsOf(groups)
		}
		return set
	}
}
