package catalog

import (
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// A Description is the metadata of a metric, as in Prometheus' /api/v1/metadata.
type Description struct {
	Type string `json:"type"`
	Help string `json:"help"`
	Unit string `json:"unit"`
	// Family is the name of a collected metric's family. It lacks the suffix of a histogram's metrics.
	Family string `json:"-"`
}

// Metadata returns the descriptions of all metrics by name.
func Metadata() map[string]Description {
	all := map[string]Description{}
	for _, f := range families {
		all[f.Name] = Description{Type: f.metricType(), Help: f.Help}
	}
	for i := range rules {
		all[rules[i].Name] = Description{Type: "gauge", Help: rules[i].help}
	}
	for _, f := range hardware.Families() {
		all[f.Name] = Description{Type: "gauge", Help: f.Help}
	}
	for _, f := range kubemetrics.Families() {
		d := Description{Type: "gauge", Help: f.Help}
		if f.Counter {
			d.Type = "counter"
		}
		all[f.Name] = d
	}
	for _, f := range labelled.Families() { // last, because approximations have the same names
		for _, name := range f.Metrics() {
			all[name] = Description{Type: string(f.Type), Help: f.Help, Family: f.Name}
		}
	}
	return all
}

// HasFamily reports whether nodes store a metric.
func HasFamily(name string) bool {
	return labelled.FamilyOf(name) != nil || slices.ContainsFunc(families, func(f *Family) bool { return f.Name == name })
}

// MetadataWithJournal is like [Metadata], but includes the supplied metrics.
func MetadataWithJournal() map[string]Description {
	all := Metadata()
	for name, help := range journal.Help {
		all[name] = Description{Type: "gauge", Help: help}
	}
	return all
}

// KnownLabels returns the sorted label names that metrics can have, whether or not they have series.
func KnownLabels() []string {
	names := map[string]bool{model.NameLabel: true}
	for _, f := range families {
		for _, name := range f.LabelNames() {
			names[name] = true
		}
	}
	for i := range rules {
		for _, name := range rules[i].LabelNames() {
			names[name] = true
		}
	}
	for _, f := range hardware.Families() {
		for _, name := range f.Labels {
			names[name] = true
		}
	}
	for _, f := range kubemetrics.Families() {
		for _, name := range f.Labels {
			names[name] = true
		}
	}
	for _, f := range labelled.Families() {
		for _, metric := range f.Metrics() {
			for _, name := range labelsOfCollected(metric) {
				names[name] = true
			}
		}
	}
	delete(names, kubemetrics.ObjectLabels)
	return slices.Sorted(maps.Keys(names))
}

// ComputedByAggregator returns the sorted names of the built-in rules and the derived families that no agent has.
func ComputedByAggregator() []string {
	var names []string
	for i := range rules {
		names = append(names, rules[i].Name)
	}
	for _, f := range families {
		if f.Derived != nil && f.Name != exposition.StartTime {
			names = append(names, f.Name)
		}
	}
	return withoutCollected(names)
}

// HardwareOfAggregator returns the sorted names of the families about hardware that no agent has.
func HardwareOfAggregator() []string {
	var names []string
	for _, f := range hardware.Families() {
		names = append(names, f.Name)
	}
	return withoutCollected(names)
}

// withoutCollected sorts names, and removes the repeated ones and the approximations.
func withoutCollected(names []string) []string {
	names = slices.DeleteFunc(names, func(name string) bool { return labelled.FamilyOf(name) != nil })
	slices.Sort(names)
	return slices.Compact(names)
}
