package problems

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// An alert resolves minutes after its cause has ended. The list omits it in that time, if the current states show the end.

// CronJobFailingAlert is the built-in alert that needs [Facts.CronJobs].
const CronJobFailingAlert = "CronJobFailing"

// evaluationLag is how long a rule may take to notice a change at the default intervals, in seconds.
const evaluationLag = 120

// heldPrefix begins the text of an entry whose end would not be noticed.
const heldPrefix = "Held: for lack of data, it is unknown whether this has ended. "

// holdStates marks the entries that rest on the last known states of pods and nodes.
func holdStates(all []Problem) {
	for i := range all {
		if p := &all[i]; slices.Contains([]Type{NodeNotReady, CrashLoop, CannotStart, Pending}, p.Type) {
			p.hold()
		}
	}
}

func (p *Problem) hold() {
	p.Detail = heldPrefix + p.Detail
	p.held = true
}

// wouldMissEnd reports whether the data of a built-in alert is missing now. Its rule notices that only later.
func (f *Facts) wouldMissEnd(a Firing) bool {
	if t, ok := RunningTypeOf(a.Name); ok {
		return f.Running.IsUndecided(Identity{t, a.Object})
	}
	if a.Name == RequestsFailingAlert {
		return f.requestsMayFail(a.Object)
	}
	if a.Name == WorkloadDownAlert && f.Running != nil && f.Running.Outdated[NoReadyPod] != "" {
		return true
	}
	return restsOnStates(a.Name) && (f.StatesAreOutdated || slices.Contains(f.UnwatchedKinds, a.Object.Kind))
}

// restsOnStates reports whether a built-in alert reads only the states of objects.
func restsOnStates(alert string) bool {
	return isAbout(alert, []Type{NodeNotReady, CrashLoop, CannotStart, Pending, NoReadyPod}) || alert == CronJobFailingAlert
}

// hasEnded reports whether the facts show that the cause of an alert has ended, whatever else is listed.
func (f *Facts) hasEnded(a Firing) bool {
	switch {
	case a.Name == RequestsFailingAlert:
		return a.Kept || (a.Builtin && f.requestsSucceed(a.Object))
	case a.Name == RolloutRegressedAlert:
		return a.Kept
	case a.Name == "APIServerDown":
		watchesWork := a.Builtin && f.PodsAreCurrent
		return f.APIServer.UnreachableSince == 0 && (a.Kept || watchesWork)
	case slices.Contains(notReadyAlerts(), a.Name):
		return f.nodeHasReturned(a) || (a.Builtin && f.nodeIsDeleted(a))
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

func (f *Facts) nodeIsDeleted(a Firing) bool {
	areNodesKnown := f.PodsAreCurrent && len(f.Nodes) > 0
	return a.Object.Kind == state.KindNode && areNodesKnown && f.Nodes[a.Object.Name] == nil
}

// hasRecovered reports whether the pod or workload of a built-in alert is healthy again. It is for an alert that reports no
// listed problem.
func (f *Facts) hasRecovered(a Firing) bool {
	if !a.Builtin {
		return false
	}
	if t, ok := RunningTypeOf(a.Name); ok {
		return !f.Running.IsUndecided(Identity{t, a.Object})
	}
	switch a.Name {
	case WorkloadDownAlert, "DeploymentReplicasMissing", "StatefulSetReplicasMissing", "DaemonSetPodsMissing", "StatefulSetRolloutStuck", "DaemonSetRolloutStuck":
		return f.workloadHasRecovered(a)
	case "DeploymentRolloutStuck":
		h := f.historyOf(ownerOfAlert(a))
		return h != nil && h.Last().Resource.Value("kube_deployment_status_condition", "condition", "Progressing", "status", "true") == 1
	case CronJobFailingAlert:
		return f.cronJobHasJustSucceeded(a)
	case "ContainerCrashLooping", "ContainerCannotStart", "PodStuckStarting":
		pod := f.Pods[Name{a.Object.Namespace, a.Object.Name}]
		isGone := pod == nil || pod.Deleting != 0 || pod.Pod.Finished()
		return f.PodsAreCurrent && (isGone || containersRun(pod, a.Container) || failsDifferently(pod, a))
	case NodesMissingAlert:
		return f.MissingIsKnown && len(nodesMissing(f)) == 0
	case "PodsUnschedulable":
		return f.PodsAreCurrent && !f.hasUnscheduledPod(a.Object.Namespace)
	default:
		return false
	}
}

func ownerOfAlert(a Firing) owner {
	return owner{a.Object.Namespace, state.Owner{Kind: a.Object.Kind, Name: a.Object.Name}}
}

// cronJobHasJustSucceeded reports whether a run has succeeded that the alert's rule may not have read yet. The rule judges older runs.
func (f *Facts) cronJobHasJustSucceeded(a Firing) bool {
	cronJob := f.CronJobs[Name{a.Object.Namespace, a.Object.Name}]
	if cronJob == nil {
		return false
	}
	succeeded := int64(cronJob.Resource.Value("kube_cronjob_status_last_successful_time"))
	return succeeded > a.Since && f.Now-succeeded < evaluationLag
}

func (f *Facts) workloadHasRecovered(a Firing) bool {
	h := f.historyOf(ownerOfAlert(a))
	if h == nil { // An owner of another kind has a history for as long as it has pods.
		return f.historiesByPods() != nil && !slices.Contains(health.Kinds(), a.Object.Kind)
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
	case "DaemonSetPodsMissing", "DaemonSetRolloutStuck": // Their rules ignore the pods of nodes that are not ready.
		return readiness.Ready+f.podsOnLostNodes(ownerOfAlert(a)) >= readiness.Desired
	default:
		return !readiness.Lacks()
	}
}

func (f *Facts) podsOnLostNodes(w owner) (count int) {
	for _, pod := range f.podsOf(w) {
		if notReady(f.Nodes[pod.Pod.Node]) {
			count++
		}
	}
	return count
}

// containersRun reports whether a container of a pod runs or has succeeded, or each of them if the name is empty.
func containersRun(pod *state.Object, name string) bool {
	isDown := func(c state.ContainerStatus) bool {
		hasSucceeded := c.Terminated != nil && c.Terminated.ExitCode == 0
		return (name == "" || c.Name == name) && c.Running == 0 && !hasSucceeded
	}
	return len(pod.Pod.Containers) > 0 && !slices.ContainsFunc(pod.Pod.Containers, isDown)
}

// failsDifferently reports whether a container that could not start has run since, or the reverse. Its pod may have been
// replaced by one with the same name.
func failsDifferently(pod *state.Object, a Firing) bool {
	c := statusOf(pod, a.Container)
	switch a.Name {
	case "ContainerCannotStart":
		return c.Terminated != nil || c.Waiting == "CrashLoopBackOff"
	case "ContainerCrashLooping":
		return whyNotStarted(pod, c) != ""
	default:
		return false
	}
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
