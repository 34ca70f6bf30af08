// Package selector resolves label matchers to the metrics that they can select, of each kind in package catalog.
package selector

import (
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// A Selector is a parsed series selector, such as a match[] parameter.
type Selector struct {
	Matchers model.Matchers
	Samples  []catalog.Selection
	Hardware []*hardware.Family
	States   []*kubemetrics.Family
	Rules    []*catalog.Rule
	// Recorded holds the users' rules, and Supplied the names of the journal's metrics.
	Recorded []*recording.Entry
	Supplied []string
	// Collected names the metrics of package labelled, and Approximated those of them whose approximation
	// can match. The other fields have no approximations, except in the view of approximations.
	Collected, Approximated []string
	// Scraped is set if scraped series may match. Only the nodes know their metrics.
	Scraped bool
	// Machines is set if Scraped is set only because of [catalog.MayMatchMachines].
	Machines bool
	// Shared is set if scraped series may match, and all of Collected are [catalog.IsShared]. The selector then
	// does not need their source, and has the kubelet's series only where that is on.
	Shared bool
}

// OfMetric returns the part of a selector that selects one of its collected metrics.
func (m Selector) OfMetric(name string) Selector {
	one := Selector{Matchers: m.Matchers, Collected: []string{name}, Shared: m.Shared}
	if slices.Contains(m.Approximated, name) {
		one.Approximated = one.Collected
	}
	return one
}

// removeApproximations removes the approximations from a selector, and returns their sorted names.
func (m *Selector) removeApproximations() (names []string) {
	approximates := func(name string) bool {
		if labelled.FamilyOf(name) == nil {
			return false
		}
		names = append(names, name)
		return true
	}
	m.Samples = slices.DeleteFunc(m.Samples, func(s catalog.Selection) bool { return approximates(s.Family.Name) })
	m.Hardware = slices.DeleteFunc(m.Hardware, func(f *hardware.Family) bool { return approximates(f.Name) })
	m.Rules = slices.DeleteFunc(m.Rules, func(r *catalog.Rule) bool { return approximates(r.Name) })
	slices.Sort(names)
	return slices.Compact(names)
}

// collectsOnlyShared reports whether the selector has collected metrics, and applications have all of them too.
func (m *Selector) collectsOnlyShared() bool {
	isOwn := func(metric string) bool { return !catalog.IsShared(metric) }
	return len(m.Collected) > 0 && !slices.ContainsFunc(m.Collected, isOwn)
}

// namesRule reports whether the selector names a recording rule in the conventional way, and so skips the scraped series.
// The rule of a namespace hides them only from that namespace's rules.
func (m *Selector) namesRule(in *recording.Set) bool {
	hides := func(r *recording.Entry) bool { return !in.IsForeign(r) }
	return recording.IsRuleName(m.Matchers.Required(model.NameLabel)) && slices.ContainsFunc(m.Recorded, hides)
}

// Count returns the number of selections, families and rules that match. All scraped metrics count as one.
func (m Selector) Count() int {
	if m.Scraped {
		return 1 + m.CountKnown()
	}
	return m.CountKnown()
}

// CountKnown is like Count, without the scraped metrics.
func (m Selector) CountKnown() int {
	return len(m.Samples) + len(m.Hardware) + len(m.States) + len(m.Rules) + len(m.Collected) + len(m.Recorded) + len(m.Supplied)
}

// MatchesEmpty reports whether the selector matches a series without labels.
func (m Selector) MatchesEmpty() bool { return m.Matches(labels.EmptyLabels()) }

// Matches reports whether the selector matches a set of labels.
func (m Selector) Matches(l labels.Labels) bool { return m.Matchers.MatchSeries(l) }

// StateSelection returns the selection of some families. It lacks the matchers on the metric name.
func StateSelection(ms model.Matchers, families ...*kubemetrics.Family) kubemetrics.Selection {
	s := kubemetrics.Selection{Now: time.Now().Unix()}
	for _, f := range families {
		s.Families = append(s.Families, f.Name)
	}
	s.Matchers = ms.Without(model.NameLabel)
	return s
}
