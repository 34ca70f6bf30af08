package catalog

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Family is all series of one name that follow from the kubelet's summary.
type Family struct {
	*summary.Family
	// Derived computes the values from those of the metric. If it is nil, they are the same.
	Derived *Derivation
}

// families lists all metric families, sorted by name.
var families = listFamilies()

// listFamilies returns the families of package summary, and those that the aggregator computes.
func listFamilies() (all []*Family) {
	const upHelp = "1 while the node has samples, and 0 while it is expected to have them but has none."
	// Alerts select the first of these endpoints, and dashboards the second.
	for _, style := range []exposition.Style{exposition.Kubelet, exposition.Cadvisor} {
		constant := summary.ConstantLabels{model.Nodes: {"job": "kubelet", "metrics_path": string(style)}}
		all = append(all, &Family{Family: summary.NewFamily(UpName, upHelp, model.Measured, constant)})
	}
	for _, f := range summary.Families() {
		all = append(all, &Family{Family: f})
	}
	all = append(all, derivedFamilies()...)
	slices.SortStableFunc(all, func(a, b *Family) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// OnNodes reports whether nodes can read the family.
func (f *Family) OnNodes() bool { return f.Derived == nil && f.Name != UpName }

// IsPerCore reports whether the family has a series for each core of a node.
func (f *Family) IsPerCore() bool { return f.Derived != nil && f.Derived.perCore }

// metricType returns the family's Prometheus type. The names of counters end in _total.
func (f *Family) metricType() string {
	if strings.HasSuffix(f.Name, "_total") {
		return "counter"
	}
	return "gauge"
}

// A Selection is some matching series of one family.
type Selection struct {
	Family *Family
	summary.Selection
	// Original holds the matchers of the selector.
	Original model.Matchers
}

// isNode reports whether a label holds the node name.
func isNode(label string) bool { return slices.Contains(nodeLabels, label) }

// nodeLabels hold the node name. Only node_exporter's series have the last one.
var nodeLabels = summary.NodeLabels(summary.NodeExporter)

// MatchingSummary returns the selections that satisfy the matchers. The result is incomplete if ctx has
// ended.
func MatchingSummary(ctx context.Context, ms model.Matchers) (found []Selection) {
	for _, f := range families {
		if ctx.Err() != nil || !ms.Match(model.NameLabel, f.Name) {
			continue
		}
		stored := ms
		if f.IsPerCore() {
			stored = ms.Without(coreLabel)
		}
		for _, s := range f.Select(stored) {
			found = append(found, Selection{f, s, ms})
		}
	}
	return found
}

// UpName is the metric that is 1 at each measurement of a node, and 0 in each slot in which the
// node is known to have none. It has no samples before the node's history begins. The history of
// an unreachable node is unknown, so its zeros begin when this aggregator found it down, or where its
// copy ends. The series of a node that is gone for good ends with its last slot. Lost time has no samples.
const UpName = "up"

// SnapshotHas reports whether the aggregator's snapshot is likely to have the values of a metric at
// a time in Unix milliseconds.
func SnapshotHas(metric model.Metric, t int64, resolution time.Duration) bool {
	return !summary.IsRare(metric) && time.Since(time.UnixMilli(t)) < resolution
}
