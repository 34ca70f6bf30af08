package routing

import (
	"context"
	"maps"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A Workload identifies the targets that one job has among the pods of one workload, by their own labels.
type Workload struct{ Namespace, Job, Name string }

// WorkloadOf returns the workload of the target with some labels.
func WorkloadOf(target labels.Labels) Workload {
	return Workload{target.Get(model.NamespaceLabel), target.Get(targets.JobLabel), targets.WorkloadOf(target.Get(model.PodLabel))}
}

// Workloads returns the recent targets that may have series of a selector in a namespace, with the labels on which the targets of
// each workload agree. They have served its metric, or have only failed while others of their monitor have.
func (r *Router) Workloads(ctx context.Context, namespace string, ms model.Matchers) (map[Workload]labels.Labels, error) {
	s := r.newSelector(&eval.Operation{Matchers: ms, Scope: eval.Scope{Namespaces: []string{namespace}}})
	groups, _ := r.cfg.Groups.All()
	found := map[Workload]labels.Labels{}
	servingJobs := map[Workload]bool{}
	for i := range groups {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		g := &groups[i]
		chance := s.chanceOf(g)
		if chance == none || g.Labels.IsEmpty() {
			continue
		}
		workload := WorkloadOf(g.Labels)
		workload.Name = targets.WorkloadOf(g.Pod)
		switch {
		case chance == likely:
			found[workload] = g.Labels
			servingJobs[workload.WholeJob()] = true
		case g.Fixed == targets.FixedAll && s.jobs.IsEmpty(workload.Namespace, workload.Job, g.Pod): // Annotated pods honour labels.
			found[workload] = g.Labels
		}
	}
	maps.DeleteFunc(found, func(workload Workload, _ labels.Labels) bool { return !servingJobs[workload.WholeJob()] })
	return found, nil
}

// WholeJob returns the workload without its name.
func (w Workload) WholeJob() Workload { return Workload{Namespace: w.Namespace, Job: w.Job} }

// TypeOf returns the type that a workload declares for a metric, and whether it is known to have served the metric.
func (r *Router) TypeOf(w Workload, metric string) (_ targets.ValueType, hasServed bool) {
	return r.cfg.Jobs.TypeOf(w.Namespace, w.Job, w.Name, metric)
}
