package labelled

import (
	"slices"
	"strings"
)

// A Type is the type of a metric family in Prometheus.
type Type string

// The types.
const (
	Counter   Type = "counter"
	Gauge     Type = "gauge"
	Histogram Type = "histogram"
)

// A Family describes a metric family that agents collect.
type Family struct {
	Name   string
	Type   Type
	Source Source
	Help   string
	// Labels names the labels that the source sets. It omits those of the node and the job, and le.
	Labels []string
}

// Metrics returns the metric names of the family's series.
func (f *Family) Metrics() []string {
	if f.Type == Histogram {
		return []string{f.Name + "_bucket", f.Name + "_count", f.Name + "_sum"}
	}
	return []string{f.Name}
}

var (
	catalogue = sortedByName(slices.Concat(procFamilies(), hostFamilies(), cadvisorFamilies(), kubeletFamilies()))
	byMetric  = indexByMetric(catalogue)
)

// Families returns the catalogue, sorted by name. The caller must not modify it.
func Families() []Family { return catalogue }

// FamilyOf returns the family of a metric name, or nil if the catalogue has none.
func FamilyOf(metric string) *Family { return byMetric[metric] }

func sortedByName(all []Family) []Family {
	slices.SortFunc(all, func(a, b Family) int { return strings.Compare(a.Name, b.Name) })
	return all
}

func indexByMetric(all []Family) map[string]*Family {
	index := map[string]*Family{}
	for i := range all {
		for _, name := range all[i].Metrics() {
			index[name] = &all[i]
		}
	}
	return index
}
