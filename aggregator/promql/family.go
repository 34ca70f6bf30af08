package promql

import (
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// A family is all series of one name that follow from the kubelet's summary.
type family struct {
	*summary.Family
	// derived computes the values from those of the metric. If it is nil, they are the same.
	derived *derivation
}

// nameLabel is the label that holds the metric name.
const nameLabel = model.NameLabel

// families lists all metric families, sorted by name.
var families = listFamilies()

// listFamilies returns the families of package summary, and those that the aggregator computes.
func listFamilies() (all []*family) {
	const upHelp = "1 while the node has samples, and 0 while it is expected to have them but has none."
	// Alerts select the first of these endpoints, and dashboards the second.
	for _, style := range []exposition.Style{exposition.Kubelet, exposition.Cadvisor} {
		constant := summary.ConstantLabels{model.Nodes: {"job": "kubelet", "metrics_path": string(style)}}
		all = append(all, &family{Family: summary.NewFamily(upName, upHelp, model.Measured, constant)})
	}
	for _, f := range summary.Families() {
		all = append(all, &family{Family: f})
	}
	all = append(all, derivedFamilies()...)
	slices.SortStableFunc(all, func(a, b *family) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// onNodes reports whether nodes can read the family.
func (f *family) onNodes() bool { return f.derived == nil && f.Name != upName }

func (f *family) isPerCore() bool { return f.derived != nil && f.derived.perCore }

// metricType returns the family's Prometheus type. The names of counters end in _total.
func (f *family) metricType() string {
	if strings.HasSuffix(f.Name, "_total") {
		return "counter"
	}
	return "gauge"
}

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
		all[rules[i].name] = Description{Type: "gauge", Help: rules[i].help}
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
	for _, f := range labelled.Families() { // last, because imitations have the same names
		for _, name := range f.Metrics() {
			all[name] = Description{Type: string(f.Type), Help: f.Help, Family: f.Name}
		}
	}
	return all
}
