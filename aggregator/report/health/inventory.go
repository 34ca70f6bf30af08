package health

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// An inventory groups the facts by workload. It has the workloads with a controller, an active pod or a problem.
type inventory struct {
	facts     *problems.Facts
	workloads map[state.Ref]*parts
	rollouts  map[state.Ref]health.Rollout
	// arePodsCurrent is false if the pods are those from before their watch failed.
	arePodsCurrent bool
}

// parts holds the objects and the problems of one workload.
type parts struct {
	// controller is nil unless its kind is recorded and watched.
	controller *state.Object
	// pods omits those that have finished or are being deleted.
	pods        []*state.Object
	autoscalers []*state.History
	problems    []problems.Problem
}

func newInventory(f *problems.Facts, covered *coverage.Coverage, rollouts map[state.Ref]health.Rollout) *inventory {
	isOfPods := func(a coverage.Absence) bool { return a.Kind == string(state.KindPod) }
	all := &inventory{facts: f, workloads: map[state.Ref]*parts{}, rollouts: rollouts, arePodsCurrent: !slices.ContainsFunc(covered.Unwatched, isOfPods)}
	for i := range f.Workloads {
		h := &f.Workloads[i]
		all.of(refOf(h.Namespace, state.Owner{Kind: h.Kind, Name: h.Name})).controller = h.Last()
	}
	for name, o := range f.Pods {
		if o.Deleting == 0 && !o.Pod.Finished() {
			w := all.of(refOf(name.Namespace, o.Workload(name.Name)))
			w.pods = append(w.pods, o)
		}
	}
	for ref, found := range problems.ByWorkload(f) {
		all.of(ref).problems = found
	}
	for i := range f.Autoscalers {
		h := &f.Autoscalers[i]
		if w := all.workloads[refOf(h.Namespace, h.Last().Resource.ScaleTarget())]; w != nil {
			w.autoscalers = append(w.autoscalers, h)
		}
	}
	return all
}

func refOf(namespace string, w state.Owner) state.Ref {
	return state.Ref{Kind: w.Kind, Namespace: namespace, Name: w.Name}
}

// of returns the parts of a workload, which it adds if necessary.
func (all *inventory) of(w state.Ref) *parts {
	if all.workloads[w] == nil {
		all.workloads[w] = new(parts)
	}
	return all.workloads[w]
}

// describe returns the state of a workload, without its traffic.
func (all *inventory) describe(ref state.Ref) apiv1.WorkloadHealth {
	own := all.workloads[ref]
	w := apiv1.WorkloadHealth{
		Namespace: ref.Namespace, Kind: ref.Kind, Name: ref.Name,
		Problems: own.problems, Images: own.images(), LastRollout: all.rollouts[ref].At, Undo: all.undo(ref),
	}
	if own.controller != nil {
		w.Readiness = health.OfWorkload(ref.Kind, own.controller)
	}
	if all.arePodsCurrent {
		count, last := own.restarts()
		w.Pods = new(len(own.pods))
		w.Restarts = &count
		w.LastRestart = last
		if health.IsCountedByPods(ref.Kind) {
			w.Readiness = health.OfPods(own.pods)
		}
	}
	for _, h := range own.autoscalers {
		autoscaler := health.OfAutoscaler(h.Name, h.Last())
		autoscaler.Explanation = health.Explain(h.Last(), own.pods)
		w.Autoscalers = append(w.Autoscalers, autoscaler)
	}
	return w
}

// images returns the images of the pod template, or else of the newest pod.
func (w *parts) images() (all []string) {
	if w.controller != nil {
		return w.controller.Resource.Images
	}
	if len(w.pods) == 0 {
		return nil
	}
	newest := slices.MaxFunc(w.pods, func(a, b *state.Object) int { return cmp.Compare(a.Created, b.Created) })
	for _, c := range newest.Pod.Spec.Containers {
		if c.Role == state.Main {
			all = append(all, c.Image)
		}
	}
	return all
}

// restarts returns the restarts of the pods' containers, and the end of the last run that was followed by one, or 0.
func (w *parts) restarts() (count int, last int64) {
	for _, pod := range w.pods {
		for i := range pod.Pod.Containers {
			c := &pod.Pod.Containers[i]
			count += int(c.CertainRestarts())
			if c.Restarts > 0 && c.Last != nil {
				last = max(last, cmp.Or(c.Last.Finished, c.Running))
			}
		}
	}
	return count, last
}
