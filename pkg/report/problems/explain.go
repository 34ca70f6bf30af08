package problems

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The kubelet's back-off between the runs of a container doubles from minBackoff to maxBackoff, in seconds.
const (
	minBackoff = 10
	maxBackoff = 300
)

// restartTime is how long the kubelet may take to restart a container after its back-off, in seconds.
const restartTime = 15

// An Explanation holds what an object shows about one of its alerts.
type Explanation struct {
	// Text holds sentences that follow the alert's description. It may be empty.
	Text string
	// Fallback replaces an empty Text, unless an earlier explanation of the alert had one.
	Fallback string
	// Since is when the trouble began, in Unix seconds, or 0 if the object does not show that.
	Since int64
}

// Explain returns the facts of a built-in alert about an object, from its recent versions, oldest first. part is
// the container or the node's condition that the alert names, if any.
func Explain(alert string, versions []*state.Object, part string) Explanation {
	if len(versions) == 0 {
		return Explanation{}
	}
	o := versions[len(versions)-1]
	switch {
	case o.Pod != nil && alert == "ContainerOOMKilled":
		return explainKill(versions, part)
	case o.Pod != nil:
		return explainPod(alert, o, part)
	case o.Node != nil:
		return explainNode(alert, o.Node, part)
	case slices.Contains(stuckRollouts(), alert) && health.HasRefusedPods(o):
		return Explanation{Text: podsRefused}
	case slices.Contains(stuckRollouts(), alert) && len(o.Resource.Images) > 0:
		return Explanation{Text: "The images of the new pods are " + strings.Join(o.Resource.Images, ", ") + "."}
	default:
		return Explanation{}
	}
}

func explainNode(alert string, node *state.Node, conditionType string) (e Explanation) {
	switch alert {
	case "NodeNotReady":
		ready := state.ConditionOf(node.Conditions, "Ready")
		e.Since = ready.Since
		if ready.Status == "Unknown" {
			e.Text = sentence(silentKubelet)
		}
	case "NodeUnderPressure":
		e.Since = state.ConditionOf(node.Conditions, conditionType).Since
	}
	return e
}

func explainPod(alert string, o *state.Object, container string) Explanation {
	c := statusOf(o, container)
	switch alert {
	case "ContainerCrashLooping":
		return explainCrashLoop(o, c)
	case "ContainerCannotStart":
		return Explanation{Text: sentence(whyNotStarted(o, c)), Since: dueAt(o, c)}
	case "PodStuckStarting":
		return Explanation{Text: awaitedInit(o), Since: scheduledAt(o)}
	case "PodsUnschedulable":
		return Explanation{Since: state.ConditionOf(o.Pod.Conditions, "PodScheduled").Since}
	case "ContainerNearMemoryLimit":
		return Explanation{Text: memoryLimit(o, container, "is")}
	case "ContainerCPUThrottled":
		return Explanation{Text: cpuLimit(o, container)}
	default:
		return Explanation{}
	}
}

// explainKill names the limit of the version before the last kill, because the pod may have been resized since.
func explainKill(versions []*state.Object, container string) (e Explanation) {
	for i, o := range versions {
		killed := lastKill(statusOf(o, container))
		if i > 0 && killed > e.Since {
			e.Text = memoryLimit(versions[i-1], container, "was")
		}
		e.Since = max(e.Since, killed)
	}
	if e.Text == "" {
		e.Fallback = memoryLimit(versions[len(versions)-1], container, "is currently")
	}
	return e
}

// explainCrashLoop dates a loop from when the pod stopped being ready, because a pod does not show its earlier runs.
// If the restarts cannot account for that time, the pod was unready for another reason, and the last exit applies.
func explainCrashLoop(o *state.Object, c *state.ContainerStatus) Explanation {
	last := cmp.Or(c.Terminated, c.Last)
	if last == nil {
		return Explanation{}
	}
	e := Explanation{Text: "It keeps " + howEnding(last) + ".", Since: last.Finished}
	if last.Reason == state.OOMKilled {
		e.Text += " " + memoryLimit(o, c.Name, "is currently")
	}
	ready := state.ConditionOf(o.Pod.Conditions, "Ready")
	if ready.Status == "False" && last.Finished-ready.Since <= loopLength(c.Restarts, length(last)) {
		e.Since = min(e.Since, ready.Since)
	}
	return e
}

// loopLength estimates the seconds from the first exit of a crash loop to the last, if each run takes run seconds.
func loopLength(restarts int32, run int64) (seconds int64) {
	left := int64(restarts)
	for backoff := int64(minBackoff); backoff < maxBackoff && left > 0; backoff *= 2 {
		seconds += backoff + restartTime + run
		left--
	}
	return seconds + left*(maxBackoff+restartTime+run)
}

// statusOf returns the status of a container, which is empty if the kubelet has reported none.
func statusOf(o *state.Object, container string) *state.ContainerStatus {
	i := slices.IndexFunc(o.Pod.Containers, func(c state.ContainerStatus) bool { return c.Name == container })
	if i < 0 {
		return &state.ContainerStatus{Name: container}
	}
	return &o.Pod.Containers[i]
}

// lastKill returns the time of the last OOM kill that a status shows, or 0.
func lastKill(c *state.ContainerStatus) int64 {
	for _, t := range []*state.Termination{c.Terminated, c.Last} {
		if t != nil && t.Reason == state.OOMKilled {
			return t.Finished
		}
	}
	return 0
}

// dueAt returns when a waiting container should have started: after its pod, the init containers and its own last run.
func dueAt(o *state.Object, c *state.ContainerStatus) int64 {
	due := max(o.Created, o.Pod.Started)
	if c.Last != nil {
		due = max(due, c.Last.Finished)
	}
	for _, other := range o.Pod.Containers {
		if other.Terminated != nil && specOf(o, other.Name).Role == state.Init {
			due = max(due, other.Terminated.Finished)
		}
	}
	return due
}

// memoryLimit returns a sentence about the limit that applies to a container, with a verb such as "was".
func memoryLimit(o *state.Object, container, verb string) string {
	limit := limitOf(o, container, "memory")
	switch {
	case limit != 0:
		return limitOwner(o, container, "memory") + " memory limit " + verb + " " + obs.Bytes(int64(limit)) + "."
	case verb == "was":
		return "It had no memory limit."
	default:
		return "It has no memory limit."
	}
}

func cpuLimit(o *state.Object, container string) string {
	limit := limitOf(o, container, "cpu")
	if limit == 0 {
		return ""
	}
	return limitOwner(o, container, "cpu") + " CPU limit is " + millicores(limit) + "."
}

// limitOwner returns the start of a sentence about the result of [limitOf].
func limitOwner(o *state.Object, container, resource string) string {
	if specOf(o, container).Limits.Of(resource) == 0 {
		return "Its pod's"
	}
	return "Its"
}

// sentence returns a clause as a sentence, or "" if it is empty.
func sentence(clause string) string {
	if clause == "" {
		return ""
	}
	return strings.ToUpper(clause[:1]) + clause[1:] + "."
}
