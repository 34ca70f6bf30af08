package health

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxPatience limits the time that a workload may declare for its start, in seconds. Its pods may be replaced again and again.
const maxPatience = 3600

// Excuse returns why an outage is expected although it is [Outage.Overdue], as a clause, or "". pods has the workload's
// unfinished pods, and may include those that are being deleted.
func (o *Outage) Excuse(pods []*state.Object, nodes Nodes) string {
	live := withoutDeleted(pods)
	switch {
	case o.AwaitsNodes(pods, nodes):
		return "the nodes of its pods are not ready, or only just"
	case len(pods) == 0 && o.isStart() && isPaused(o.history.Last()):
		return "its workload has been paused before its start"
	case len(live) == 0 || slices.ContainsFunc(live, hasFailed):
		return ""
	case o.isStart() && all(live, IsHeldBack):
		return "a scheduling gate or a custom scheduler holds its pods back"
	case o.Seconds < startPatience && all(live, o.isFromOperator) && !o.hasFailedAfterStart():
		return "its operator has replaced its pods, which are starting"
	case all(live, o.isWaitingPlaceholder):
		return "its pods have a negative priority, and wait for room"
	case o.Seconds >= maxPatience:
		return ""
	case o.isStart() && o.Seconds < int64(o.history.Last().Resource.ProgressDeadline):
		return "its workload is starting, and is within its progress deadline"
	case slices.ContainsFunc(live, isProbing) && all(live, isStarting):
		return "its pods are within their startup probes"
	default:
		return ""
	}
}

func all(pods []*state.Object, is func(*state.Object) bool) bool {
	return !slices.ContainsFunc(pods, func(pod *state.Object) bool { return !is(pod) })
}

func isPaused(workload *state.Object) bool {
	return workload.Resource.Value("kube_deployment_spec_paused") == 1
}

func withoutDeleted(pods []*state.Object) []*state.Object {
	return slices.DeleteFunc(slices.Clone(pods), func(pod *state.Object) bool { return pod.Deleting != 0 })
}

// hasFailed reports whether a container of a pod has exited with an error, was restarted, or cannot start.
func hasFailed(pod *state.Object) bool {
	return slices.ContainsFunc(pod.Pod.Containers, func(c state.ContainerStatus) bool {
		hasError := c.Terminated != nil && c.Terminated.ExitCode != 0
		isStuck := !slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, c.Waiting)
		return c.Restarts > 0 || hasError || isStuck
	})
}

// IsHeldBack reports whether a pod waits for a node on purpose. A custom scheduler gives a reason if it finds no node.
func IsHeldBack(pod *state.Object) bool {
	reason := state.ConditionOf(pod.Pod.Conditions, "PodScheduled").Reason
	isQueued := reason == "" && pod.Pod.Spec.CustomScheduling
	return pod.Pod.Node == "" && (reason == "SchedulingGated" || isQueued)
}

// AwaitsQueue reports whether some pods are held back, and all the others are ready or are being deleted.
func AwaitsQueue(pods []*state.Object) bool {
	unready := slices.DeleteFunc(slices.Clone(pods), func(pod *state.Object) bool { return !OfPod(pod).Lacks() })
	return len(unready) > 0 && all(unready, IsHeldBack)
}

// isFromOperator reports whether an owner whose object is not recorded has created a pod at the start of the outage. Nothing
// shows whether that is a rollout, which may stop all pods.
func (o *Outage) isFromOperator(pod *state.Object) bool {
	isNew := pod.Created >= o.Since-maxBreak && pod.Created <= o.Since+maxBreak
	return isNew && !slices.Contains(Kinds(), o.history.Kind) && replicaSetOf(pod) == ""
}

// isWaitingPlaceholder reports whether a pod is meant to be preempted, and has no node or has only just got one.
func (o *Outage) isWaitingPlaceholder(pod *state.Object) bool {
	scheduled := max(pod.Created, state.ConditionOf(pod.Pod.Conditions, "PodScheduled").Since)
	isWaiting := pod.Pod.Node == "" || o.now-scheduled < outagePatience
	return isWaiting && pod.Pod.Spec.LowPriority
}

// isProbing reports whether a container of a pod waits for its startup probe. The kubelet restarts it once the probe's time is up.
func isProbing(pod *state.Object) bool {
	return slices.ContainsFunc(pod.Pod.Containers, func(c state.ContainerStatus) bool { return c.Probing })
}

// IsNewOrProbing reports whether a pod is within a startup probe, or was created or became ready after a time, in Unix
// seconds. It reports false once a container has failed.
func IsNewOrProbing(pod *state.Object, after int64) bool {
	ready := state.ConditionOf(pod.Pod.Conditions, "Ready")
	isNew := pod.Created > after || (ready.Status == "True" && ready.Since > after)
	return (isNew || isProbing(pod)) && !hasFailed(pod)
}

func isStarting(pod *state.Object) bool { return pod.Pod.Phase == "Pending" || isProbing(pod) }
