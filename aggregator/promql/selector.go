package promql

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A selection is some matching series of one family.
type selection struct {
	family *family
	summary.Selection
	matchers model.Matchers
}

// isNode reports whether a label holds the node name.
func isNode(label string) bool { return slices.Contains(nodeLabels, label) }

// nodeLabels hold the node name. Only node_exporter's series have the last one.
var nodeLabels = summary.NodeLabels(summary.NodeExporter)

// selections returns the selections that satisfy the matchers. The result is incomplete if ctx has
// ended.
func selections(ctx context.Context, ms model.Matchers) (found []selection) {
	for _, f := range families {
		if ctx.Err() != nil || !ms.Match(nameLabel, f.Name) {
			continue
		}
		stored := ms
		if f.isPerCore() {
			stored = ms.Without(coreLabel)
		}
		for _, s := range f.Select(stored) {
			found = append(found, selection{f, s, ms})
		}
	}
	return found
}

// matches reports whether a label's value meets all conditions on it.
func matches(ms model.Matchers, name, value string) bool { return ms.Match(name, value) }
