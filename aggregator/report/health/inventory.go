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

// An inventory groups the facts by workload. It has the CronJobs, and the workloads with a controller, an active pod, a
// ReplicaSet that wants pods, or a problem.
type inventory struct {
	facts     *problems.Facts
	workloads map[state.Ref]*parts
	rollouts  map[state.Ref]health.Rollout
	// arePodsCurrent is false if the pods are those from before their watch failed.
	arePodsCurrent bool
}

// parts holds the objects and the problems of one workload.
type parts struct {
	health.Workload
	// cronJob is nil for other kinds, and while CronJobs are not watched.
	cronJob     *state.Object
	autoscalers []*state.History
	problems    []problems.Problem
}

// owners holds the objects that the facts lack.
type owners struct {
	replicaSets map[state.Ref][]*state.History
	cronJobs    []state.History
}

func newInventory(f *problems.Facts, covered *coverage.Coverage, rollouts map[state.Ref]health.Rollout, others owners) *inventory {
	isOfPods := func(a coverage.Absence) bool { return a.Kind == string(state.KindPod) }
	all := &inventory{facts: f, workloads: map[state.Ref]*parts{}, rollouts: rollouts, arePodsCurrent: !slices.ContainsFunc(covered.Unwatched, isOfPods)}
	for i := range f.Workloads {
		h := &f.Workloads[i]
		all.of(refOf(h.Namespace, state.Owner{Kind: h.Kind, Name: h.Name})).Controller = h.Last()
	}
	for ref, own := range others.replicaSets {
		all.of(ref).ReplicaSets = own
	}
	for i := range others.cronJobs {
		h := &others.cronJobs[i]
		all.of(refOf(h.Namespace, state.Owner{Kind: h.Kind, Name: h.Name})).cronJob = h.Last()
	}
	for name, o := range f.Pods {
		if o.Deleting == 0 && !o.Pod.Finished() {
			w := all.of(refOf(name.Namespace, o.Workload(name.Name)))
			w.Pods = append(w.Pods, o)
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
		all.workloads[w] = &parts{Workload: health.Workload{Kind: w.Kind}}
	}
	return all.workloads[w]
}

// describe returns the state of a workload, without its version and its traffic.
func (all *inventory) describe(ref state.Ref) apiv1.WorkloadHealth {
	own := all.workloads[ref]
	w := apiv1.WorkloadHealth{
		Namespace: ref.Namespace, Kind: ref.Kind, Name: ref.Name,
		Problems: own.problems, Images: own.images(), LastRollout: all.rollouts[ref].At, Undo: all.undo(ref),
	}
	if own.cronJob != nil {
		w.Schedule = scheduleOf(own.cronJob)
	}
	if all.arePodsCurrent {
		count, last := own.restarts()
		w.Pods = new(len(own.Pods))
		w.Restarts = &count
		w.LastRestart = last
		w.Readiness = own.Readiness()
		w.Impending = len(w.Problems) == 0 && w.Readiness.Lacks() && own.IsOutageImpending()
	} else if own.Controller != nil {
		w.Readiness = health.OfWorkload(ref.Kind, own.Controller)
	}
	for _, h := range own.autoscalers {
		autoscaler := health.OfAutoscaler(h.Name, h.Last())
		autoscaler.Explanation = health.Explain(h.Last(), own.Pods)
		w.Autoscalers = append(w.Autoscalers, autoscaler)
	}
	return w
}

// images returns the images of the pod template, or else of the newest pod.
func (w *parts) images() (all []string) {
	if w.Controller != nil {
		return w.Controller.Resource.Images
	}
	if len(w.Pods) == 0 {
		return nil
	}
	newest := slices.MaxFunc(w.Pods, func(a, b *state.Object) int { return cmp.Compare(a.Created, b.Created) })
	for _, c := range newest.Pod.Spec.Containers {
		if c.Role == state.Main {
			all = append(all, c.Image)
		}
	}
	return all
}

// restarts returns the restarts of the pods' containers, and the end of the last run that was followed by one, or 0.
func (w *parts) restarts() (count int, last int64) {
	for _, pod := range w.Pods {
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
