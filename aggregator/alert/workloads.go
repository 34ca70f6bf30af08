package alert

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// This file reads the workloads that built-in alerts are about.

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
	versions := objects.Recent(state.KindAutoscaler, e.Namespace(), e.Labels.Get("horizontalpodautoscaler"))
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

// isStillDown reports whether a firing alert is about a workload that has no ready pod. The rule ignores that
// workload while a rollout tries to repair it.
func (m *Manager) isStillDown(j job, e *entry) bool {
	reportsOutage := m.adapts(j.group) && j.rule.Alert == problems.WorkloadDownAlert
	if !reportsOutage || e.State != Firing {
		return false
	}
	outage := lastOutage(m.env.Objects, e.findWorkload(m.env.Objects))
	return outage != nil && outage.Ongoing
}
