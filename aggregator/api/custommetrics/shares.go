package custommetrics

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// withShared returns some candidates, followed by one for each other namespace that may share their series with the request's.
// Pods get no shared series, because the label pod of those names the exporter.
func (r *request) withShared(own []candidate) []candidate {
	isOtherNamespace := r.label == model.NamespaceLabel && r.name != r.namespace
	if r.selected != nil || isOtherNamespace {
		return own
	}
	all := slices.Clone(own)
	for _, m := range own {
		for _, share := range r.Evaluator.Shares().ReadableIn(r.namespace, m.matchers().With(r.series...)) {
			shared := m
			shared.isShared = true
			shared.exporterNamespace = share.Namespace
			if share.Namespace != r.namespace && !slices.Contains(all, shared) {
				all = append(all, shared)
			}
		}
	}
	return all
}

// objectMatchers returns the matchers of the objects in the series of a candidate.
func (r *request) objectMatchers(m candidate) model.Matchers {
	if !m.isShared {
		return r.objects
	}
	return r.objects.Without(model.NamespaceLabel).With(model.Equal(model.NamespaceLabel, m.exporterNamespace))
}

// objectOf returns the name of the object that a sum of a candidate describes.
func (r *request) objectOf(m candidate, sum labels.Labels) string {
	if m.isShared && r.label == model.NamespaceLabel {
		return r.namespace
	}
	return sum.Get(r.label)
}
