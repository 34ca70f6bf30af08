package alert

import (
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// This file reads the workloads that built-in alerts are about.

const autoscalerLabel = "horizontalpodautoscaler"

// findWorkload returns the workload of an alert about a pod or a workload. It is zero if the pod is unknown.
func (e *entry) findWorkload(objects Objects) state.Ref {
	subject := silence.Subject(e.Labels)
	if subject.Kind != state.KindPod || !e.Labels.Has(podLabel) {
		e.workload = subject
		return subject
	}
	if versions := objects.Recent(subject.Kind, subject.Namespace, subject.Name); len(versions) > 0 {
		w := versions[len(versions)-1].Workload(subject.Name)
		e.workload = state.Ref{Kind: w.Kind, Namespace: subject.Namespace, Name: w.Name}
	}
	return e.workload
}

// lastOutage returns the most recent outage of a workload, or nil.
func lastOutage(objects Objects, w state.Ref) *health.Outage {
	h, exists := objects.History(w.Kind, w.Namespace, w.Name)
	if !exists {
		return nil
	}
	return health.LastOutage(&h, time.Now().Unix())
}

// lastFailure returns the most recent failure of an alert's autoscaler, which may work at the moment.
func lastFailure(objects Objects, e *entry) health.Trouble {
	versions := objects.Recent(state.KindAutoscaler, e.Namespace(), e.Labels.Get(autoscalerLabel))
	for _, o := range slices.Backward(versions) {
		if trouble := health.FailureOf(o); trouble.Fault != health.NoFault {
			return trouble
		}
	}
	return health.Trouble{}
}

// explain returns the facts of an alert about a workload, and whether the alert has such facts.
func (w *workloads) explain(e *entry) (explained problems.Explanation, ok bool) {
	switch e.Name() {
	case problems.WorkloadDownAlert:
		workload := e.findWorkload(w.objects)
		outage := lastOutage(w.objects, workload)
		if outage == nil {
			return explained, true
		}
		explained.Since = outage.Since
		h, exists := w.objects.History(workload.Kind, workload.Namespace, workload.Name)
		if exists && outage.Ongoing && w.objects.Unrecorded(state.KindPod) == nil {
			explained.Text = problems.ExplainOutage(h.Last(), w.podsOf(workload), w.node)
		}
		return explained, true
	case problems.AutoscalerFailingAlert:
		if predicate := lastFailure(w.objects, e).Predicate(); predicate != "" {
			explained.Text = "It " + predicate + "."
		}
		return explained, true
	default:
		return explained, false
	}
}

// workloadOfPod returns the [WorkloadAnnotation] of an alert. It is empty unless the alert is about a pod with a controller.
func workloadOfPod(objects Objects, e *entry) string {
	if !e.Labels.Has(podLabel) {
		return ""
	}
	w := e.findWorkload(objects)
	if w.Name == "" || w.Kind == state.KindPod {
		return ""
	}
	return string(w.Kind) + "/" + w.Name
}

// effectOnWorkload returns a sentence that names the workload of an alert about a cause in a pod, or "".
func effectOnWorkload(objects Objects, e *entry) string {
	if e.Name() != crashLooping && e.Name() != cannotStart {
		return ""
	}
	w := e.findWorkload(objects)
	if w.Name == "" || w.Kind == state.KindPod {
		return ""
	}
	if outage := lastOutage(objects, w); outage != nil && outage.MayContinue(time.Now().Unix()) {
		return health.NoReadyPod(w.Kind, w.Name)
	}
	return "The pod belongs to " + string(w.Kind) + " " + w.Name + "."
}

// dropDisabledAutoscalers removes the autoscalers whose workloads were scaled to zero by hand from a rule's result.
// No series has the reason that distinguishes them, if their minimum is zero.
func (m *Manager) dropDisabledAutoscalers(j job, found map[string]*entry) {
	if !m.adapts(j.group) || j.rule.Alert != problems.AutoscalerFailingAlert {
		return
	}
	maps.DeleteFunc(found, func(_ string, e *entry) bool {
		_, o, exists := m.env.Objects.Current(state.KindAutoscaler, e.Namespace(), e.Labels.Get(autoscalerLabel))
		return exists && health.IsDisabled(o)
	})
}

// probeLag is how long a container may need to become ready after its startup probe has succeeded, in seconds.
const probeLag = 45

// workloads reads the pods of the workloads that one evaluation of a rule has alerts about.
type workloads struct {
	objects Objects
	alerts  map[string]*entry
	pods    map[state.Ref]map[string]*state.Object // by workload and name; nil until it is needed
}

func workloadOf(pod state.Ref, o *state.Object) state.Ref {
	owner := o.Workload(pod.Name)
	return state.Ref{Kind: owner.Kind, Namespace: pod.Namespace, Name: owner.Name}
}

// podsOf returns the unfinished pods of a workload by their names, including those that are being deleted. The first call
// reads all pods of the cluster.
func (w *workloads) podsOf(workload state.Ref) map[string]*state.Object {
	if w.pods != nil {
		return w.pods[workload]
	}
	w.pods = map[state.Ref]map[string]*state.Object{}
	for _, e := range w.alerts {
		w.pods[e.findWorkload(w.objects)] = map[string]*state.Object{}
	}
	w.objects.EachCurrent(state.KindPod, func(pod state.Ref, o *state.Object) {
		if pods := w.pods[workloadOf(pod, o)]; pods != nil && !o.Pod.Finished() {
			pods[pod.Name] = o
		}
	})
	return w.pods[workload]
}

// beforeProbesEnded returns some pods. For one whose startup probe has only just succeeded, it returns the version before that.
func (w *workloads) beforeProbesEnded(namespace string, pods map[string]*state.Object) (all []*state.Object) {
	isProbing := func(c state.ContainerStatus) bool { return c.Probing }
	for name, pod := range pods {
		h, _ := w.objects.History(state.KindPod, namespace, name)
		for during, earlier := range h.States() {
			if during.To > time.Now().Unix()-probeLag && slices.ContainsFunc(earlier.Pod.Containers, isProbing) {
				pod = earlier
			}
		}
		all = append(all, pod)
	}
	return all
}

// deletedPods returns the pods of a workload that have been deleted since a time, in Unix seconds. Each has Deleting set.
// It omits the pods whose nodes were lost only afterwards.
func (w *workloads) deletedPods(workload state.Ref, since int64) (all []*state.Object) {
	// The controller reports the loss of a pod a moment after its deletion.
	const statusLag = 30
	w.objects.EachEndedPod(workload.Namespace, since-statusLag, func(h *state.History) {
		if last := h.Last(); last != nil && workloadOf(h.Ref, last) == workload {
			deleted := *last
			deleted.Deleting = h.Ended()
			all = append(all, &deleted)
		}
	})
	return slices.DeleteFunc(all, func(pod *state.Object) bool {
		versions := w.objects.Recent(state.KindNode, "", pod.Pod.Node)
		return len(versions) > 0 && health.LostAt(versions[len(versions)-1]) > pod.Deleting
	})
}

// node is a [health.Nodes].
func (w *workloads) node(name string) *state.Object {
	_, o, exists := w.objects.Current(state.KindNode, "", name)
	switch {
	case exists:
		return o
	case name == "" || w.objects.Unrecorded(state.KindNode) != nil:
		return nil
	default:
		return health.DeletedNode()
	}
}
