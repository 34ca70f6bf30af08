package remotewrite

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
)

// WithExternal adds the external labels to those of a series, and sorts them. The protocol forbids
// empty values and repeated names. As in Prometheus, an empty value means no label, and a series' own
// label takes precedence over an external one.
func WithExternal(labels []exposition.Label, external map[string]string) []exposition.Label {
	for name, value := range external {
		if value != "" && !slices.ContainsFunc(labels, func(l exposition.Label) bool { return l.Name == name }) {
			labels = append(labels, exposition.Label{Name: name, Value: value})
		}
	}
	slices.SortFunc(labels, exposition.Label.Compare)
	return labels
}
