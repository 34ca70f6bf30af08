package alert

import (
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// This file holds the conditions of built-in rules that PromQL cannot express. Each depends only on the alert's objects, and
// never on another alert, because a receiver may not get that one.

// aftermath is how long after an outage the metrics of the new pods may still be missing.
const aftermath = 5 * time.Minute

const (
	crashLooping = "ContainerCrashLooping"
	cannotStart  = "ContainerCannotStart"
	nodeNotReady = "NodeNotReady"
)

// deferExpected returns the alerts that a job has just fired to the state pending, if their objects show that the fault is expected.
// An alert that already fires is never withdrawn.
func (m *Manager) deferExpected(j job, w *workloads, down downTargets) {
	// The current objects show nothing about a backfill's time.
	isPast := slices.ContainsFunc(m.cfg.Backfill, func(at time.Time) bool { return !at.Before(j.at) })
	if !m.adapts(j.group) || isPast {
		return
	}
	for _, e := range j.alerts {
		if e.State != Firing || !e.FiredAt.Equal(j.at) {
			continue
		}
		if why := w.whyExpected(e, down); why != "" {
			e.State = Pending
			e.FiredAt = time.Time{}
			e.note("The alert does not fire yet, because " + why + ".")
		}
	}
}

// whyExpected returns why an alert that is due must not fire yet, or "".
func (w *workloads) whyExpected(e *entry, down downTargets) string {
	switch e.Name() {
	case problems.WorkloadDownAlert:
		return w.whyNotOverdue(e.findWorkload(w.objects))
	case problems.AutoscalerFailingAlert:
		outage := lastOutage(w.objects, e.findWorkload(w.objects))
		isRecent := outage != nil && time.Since(time.Unix(outage.Until, 0)) < aftermath
		if isRecent && lastFailure(w.objects, e).Fault != health.CannotScale {
			return "its workload has had no ready pod to measure"
		}
	case "DeploymentRolloutStuck", "DeploymentReplicasMissing", "StatefulSetRolloutStuck", "StatefulSetReplicasMissing":
		if health.AwaitsQueue(slices.Collect(maps.Values(w.podsOf(e.findWorkload(w.objects))))) {
			return "a scheduling gate or a custom scheduler holds its pods back"
		}
	case targetDown:
		if w.areExpectedDown(e, down) {
			return "its targets are starting, or are on nodes that are not ready"
		}
	case nodeNotReady:
		// The rule has read an older state, in which the node still existed.
		_, node, exists := w.objects.Current(state.KindNode, "", e.Labels.Get(nodeLabel))
		if !exists && w.objects.Unrecorded(state.KindNode) == nil {
			return "the node has been deleted"
		}
		if exists && health.MayBeReclaimed(node, time.Now().Unix()) {
			return "the node is a spot instance, which the cloud may have taken back"
		}
	}
	return ""
}

// whyNotOverdue returns why the outage of a workload needs no message yet, or "".
func (w *workloads) whyNotOverdue(workload state.Ref) string {
	outage := lastOutage(w.objects, workload)
	switch {
	case outage == nil || !outage.MayContinue(time.Now().Unix()):
		return "its workload has a ready pod"
	case outage.Starting():
		return "its workload is starting"
	case !outage.Overdue():
		return "its workload has lacked a ready pod only briefly"
	}
	pods := w.podsOf(workload)
	if why := outage.Excuse(w.beforeProbesEnded(workload.Namespace, pods), w.node); why != "" {
		return why
	}
	all := slices.AppendSeq(w.deletedPods(workload, outage.Since), maps.Values(pods))
	if outage.Moving(all, w.node) {
		return "Kubernetes is replacing the pods of a node that is not ready or was deleted"
	}
	return ""
}

// awaitsNextExit reports whether a pending alert is about a crash loop whose container runs at the moment. The rule matches only
// shortly after each exit, so a loop of longer runs would otherwise never last for the rule's duration.
func (m *Manager) awaitsNextExit(j job, e *entry) bool {
	if !m.adapts(j.group) || e.Name() != crashLooping || e.State != Pending {
		return false
	}
	_, pod, exists := m.env.Objects.Current(state.KindPod, e.Namespace(), e.Labels.Get(podLabel))
	return exists && problems.InCrashLoop(j.at.Unix(), pod, e.Labels.Get("container"))
}
