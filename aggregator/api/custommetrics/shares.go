package custommetrics

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// sharesOf returns the shares of other namespaces that may have series of a candidate. Pods get no shared series, because
// the label pod of those names the exporter.
func (r *request) sharesOf(m candidate) query.Shares {
	isOtherNamespace := r.label == model.NamespaceLabel && r.name != r.namespace
	if r.selected != nil || isOtherNamespace {
		return nil
	}
	all := r.Evaluator.Shares().ReadableIn(r.namespace, m.matchers().With(r.series...))
	return slices.DeleteFunc(all, func(s query.Share) bool { return s.Namespace == r.namespace })
}

// withShared returns some candidates, followed by a shared candidate for each that has shares.
func (r *request) withShared(own []candidate) []candidate {
	all := slices.Clone(own)
	for _, m := range own {
		if len(r.sharesOf(m)) > 0 {
			m.isShared = true
			all = append(all, m)
		}
	}
	return all
}

// reviewGaps replaces the gaps of an empty reading of the own namespace with the gaps of a query that includes the shares.
// A refused monitor is a gap in any metric that no target serves, and must not hide the metric that an exporter serves.
func (r *request) reviewGaps(ctx context.Context, found *reading) (err error) {
	hasOnlyGaps := len(found.sums) == 0 && len(found.gaps) > 0
	if found.isShared || !hasOnlyGaps {
		return nil
	}
	exporters := exportersOf(r.sharesOf(found.candidate))
	if len(exporters) == 0 {
		return nil
	}
	objects := r.objectsIn(append(exporters, r.namespace))
	_, found.gaps, err = r.sum(ctx, found, r.operand(found, slices.Concat(found.matchers(), objects, r.series)))
	return err
}

// objectMatchers returns the matchers of the objects in the series of a candidate.
func (r *request) objectMatchers(m candidate) model.Matchers {
	if !m.isShared {
		return r.objects
	}
	shares := r.sharesOf(m)
	ms := r.objectsIn(exportersOf(shares))
	isForAll := func(s query.Share) bool { return s.ReaderLabel == "" }
	if slices.ContainsFunc(shares, isForAll) && len(r.series.Only(reach.ExportedNamespace)) == 0 {
		// Any tenant could otherwise move the autoscaler, with an object of the same name.
		ms = ms.With(model.AnyOf(reach.ExportedNamespace, "", r.namespace))
	}
	return ms
}

// objectsIn returns the matchers of the objects, for the series of some namespaces.
func (r *request) objectsIn(namespaces []string) model.Matchers {
	return r.objects.Without(model.NamespaceLabel).With(model.AnyOf(model.NamespaceLabel, namespaces...))
}

// exportersOf returns the namespaces of some shares.
func exportersOf(shares query.Shares) (namespaces []string) {
	for _, s := range shares {
		namespaces = append(namespaces, s.Namespace)
	}
	return namespaces
}

// objectOf returns the name of the object that a sum of a candidate describes.
func (r *request) objectOf(m candidate, sum labels.Labels) string {
	if m.isShared && r.label == model.NamespaceLabel {
		return r.namespace
	}
	return sum.Get(r.label)
}
