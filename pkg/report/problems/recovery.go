package problems

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// An alert resolves minutes after its cause has ended. The list omits it in that time, if the current states show the end.

// hasEnded reports whether the facts show that the cause of an alert has ended, whatever else is listed.
func (f *Facts) hasEnded(a Firing) bool {
	switch {
	case a.Name == RequestsFailingAlert, a.Name == RolloutRegressedAlert:
		return a.Kept
	case a.Name == "APIServerDown":
		watchesWork := a.Builtin && f.PodsAreCurrent
		return f.APIServer.UnreachableSince == 0 && (a.Kept || watchesWork)
	case slices.Contains(notReadyAlerts(), a.Name):
		return f.nodeHasReturned(a)
	default:
		return false
	}
}

// nodeHasReturned reports whether an alert calls a node not ready that is ready again.
func (f *Facts) nodeHasReturned(a Firing) bool {
	node := f.Nodes[a.Object.Name]
	if a.Object.Kind != state.KindNode || node == nil {
		return false
	}
	// An older condition is no return, and may come from a watch that fails.
	ready := state.ConditionOf(node.Node.Conditions, "Ready")
	return ready.Status == "True" && ready.Since > a.Since
}

// hasRecovered reports whether the pod or workload of a built-in alert is healthy again. It is for an alert that reports no
// listed problem.
func (f *Facts) hasRecovered(a Firing) bool {
	if !a.Builtin {
		return false
	}
	switch a.Name {
	case WorkloadDownAlert, "DeploymentReplicasMissing", "StatefulSetReplicasMissing", "DaemonSetPodsMissing", "StatefulSetRolloutStuck":
		return f.workloadHasRecovered(a)
	case "ContainerCrashLooping", "ContainerCannotStart", "PodStuckStarting":
		pod := f.Pods[Name{a.Object.Namespace, a.Object.Name}]
		isGone := pod == nil || pod.Deleting != 0 || pod.Pod.Finished()
		return f.PodsAreCurrent && (isGone || containersRun(pod, a.Container))
	case "PodsUnschedulable":
		return f.PodsAreCurrent && !f.hasUnscheduledPod(a.Object.Namespace)
	default:
		return false
	}
}

func (f *Facts) workloadHasRecovered(a Firing) bool {
	h := f.historyOf(owner{a.Object.Namespace, state.Owner{Kind: a.Object.Kind, Name: a.Object.Name}})
	if h == nil {
		return false
	}
	readiness := health.OfWorkload(h.Kind, h.Last())
	if readiness == nil {
		return false
	}
	switch a.Name {
	case WorkloadDownAlert:
		return !readiness.Lacks() || readiness.Ready > 0
	case "DeploymentReplicasMissing": // Its rule counts the pods that have been ready for minReadySeconds.
		available, _ := h.Last().Resource.Lookup("kube_deployment_status_replicas_available")
		return int(available) >= readiness.Desired
	default:
		return !readiness.Lacks()
	}
}

// containersRun reports whether a container of a pod runs or has succeeded, or each of them if the name is empty.
func containersRun(pod *state.Object, name string) bool {
	isDown := func(c state.ContainerStatus) bool {
		hasSucceeded := c.Terminated != nil && c.Terminated.ExitCode == 0
		return (name == "" || c.Name == name) && c.Running == 0 && !hasSucceeded
	}
	return len(pod.Pod.Containers) > 0 && !slices.ContainsFunc(pod.Pod.Containers, isDown)
}

func (f *Facts) hasUnscheduledPod(namespace string) bool {
	if f.unscheduled == nil {
		f.unscheduled = map[string]bool{}
		for name, pod := range f.Pods {
			if pod.Pod.Node == "" && f.active(pod) {
				f.unscheduled[name.Namespace] = true
			}
		}
	}
	return f.unscheduled[namespace]
}
