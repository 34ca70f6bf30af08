package routing

import (
	"context"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A Source identifies the targets of one job and workload, by their own labels.
type Source struct{ Namespace, Job, Workload string }

// SourceOf returns the source of the target with some labels.
func SourceOf(target labels.Labels) Source {
	return Source{target.Get(model.NamespaceLabel), target.Get(targets.JobLabel), targets.WorkloadOf(target.Get(model.PodLabel))}
}

// Sources returns the recent targets that have served the metric of a selector, and may have its series in a namespace.
func (r *Router) Sources(ctx context.Context, namespace string, ms model.Matchers) (found []Source, _ error) {
	s := r.newSelector(&eval.Operation{Matchers: ms, Scope: eval.Scope{Namespaces: []string{namespace}}})
	groups, _ := r.cfg.Groups.All()
	for i := range groups {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if g := &groups[i]; !g.Labels.IsEmpty() && s.chanceOf(g) == likely {
			source := SourceOf(g.Labels)
			source.Workload = targets.WorkloadOf(g.Pod)
			found = append(found, source)
		}
	}
	return found, nil
}
