package routing

import (
	"context"
	"maps"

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

// Sources returns the recent targets that may have series of a selector in a namespace, with the labels on which those of each
// source agree. They have served its metric, or have only failed while others of their monitor have.
func (r *Router) Sources(ctx context.Context, namespace string, ms model.Matchers) (map[Source]labels.Labels, error) {
	s := r.newSelector(&eval.Operation{Matchers: ms, Scope: eval.Scope{Namespaces: []string{namespace}}})
	groups, _ := r.cfg.Groups.All()
	found := map[Source]labels.Labels{}
	servingJobs := map[Source]bool{}
	for i := range groups {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		g := &groups[i]
		chance := s.chanceOf(g)
		if chance == none || g.Labels.IsEmpty() {
			continue
		}
		source := SourceOf(g.Labels)
		source.Workload = targets.WorkloadOf(g.Pod)
		switch {
		case chance == likely:
			found[source] = g.Labels
			servingJobs[source.job()] = true
		case g.Fixed == targets.FixedAll && s.jobs.IsEmpty(source.Namespace, source.Job, g.Pod): // Annotated pods honour labels.
			found[source] = g.Labels
		}
	}
	maps.DeleteFunc(found, func(source Source, _ labels.Labels) bool { return !servingJobs[source.job()] })
	return found, nil
}

func (s Source) job() Source { return Source{Namespace: s.Namespace, Job: s.Job} }
