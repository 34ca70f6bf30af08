package alert

import (
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/model"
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

// explainWorkload returns the facts of an alert about a workload, and whether the alert has such facts.
func explainWorkload(objects Objects, e *entry) (explained problems.Explanation, ok bool) {
	switch e.Name() {
	case problems.WorkloadDownAlert:
		if outage := lastOutage(objects, e.findWorkload(objects)); outage != nil {
			explained.Since = outage.Since
		}
		return explained, true
	case problems.AutoscalerFailingAlert:
		if predicate := lastFailure(objects, e).Predicate(); predicate != "" {
			explained.Text = "It " + predicate + "."
		}
		return explained, true
	default:
		return explained, false
	}
}

// effectOnWorkload returns a sentence that names the workload of an alert about a cause in a pod, or "". That alert may be
// the only message about the workload.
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

// effectOnRequests returns the sentence about the failing requests of a workload, for an alert that may withhold the
// alert about them. Otherwise it returns "".
func (m *Manager) effectOnRequests(g *rule.Group, e *entry) string {
	if !slices.Contains([]string{crashLooping, cannotStart, problems.WorkloadDownAlert}, e.Name()) {
		return ""
	}
	w := e.findWorkload(m.env.Objects)
	failing := labels.FromStrings(labels.AlertName, problems.RequestsFailingAlert,
		model.NamespaceLabel, w.Namespace, problems.WorkloadKindLabel, string(w.Kind), problems.WorkloadLabel, w.Name)
	return m.causeOf(g, &entry{Alert: Alert{Labels: failing}}).Text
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

// workloadPods has the unfinished pods of a workload by their names, including the pods that are being deleted.
type workloadPods map[string]*state.Object

// podsByWorkload returns the pods of the workloads that have alerts. It reads all pods of the cluster.
func podsByWorkload(objects Objects, alerts map[state.Ref][]*entry) map[state.Ref]workloadPods {
	all := map[state.Ref]workloadPods{}
	objects.EachCurrent(state.KindPod, func(pod state.Ref, o *state.Object) {
		owner := o.Workload(pod.Name)
		w := state.Ref{Kind: owner.Kind, Namespace: pod.Namespace, Name: owner.Name}
		if len(alerts[w]) == 0 || o.Pod.Finished() {
			return
		}
		if all[w] == nil {
			all[w] = workloadPods{}
		}
		all[w][pod.Name] = o
	})
	return all
}

// hasExitedSince reports whether a container of a pod has failed or was restarted after a time.
func hasExitedSince(pod *state.Object, since time.Time) bool {
	return slices.ContainsFunc(pod.Pod.Containers, func(c state.ContainerStatus) bool {
		exit := c.Last
		if c.Terminated != nil && c.Terminated.ExitCode != 0 {
			exit = c.Terminated
		}
		return exit != nil && exit.Finished >= since.Unix()
	})
}
