package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// stableRun is the length of a run after which the kubelet resets its backoff, in seconds.
	stableRun = 600
	// loopRestarts is the number of restarts from which short runs are a crash loop. A single one is no loop yet.
	loopRestarts = 2
	// recoveryMargin is how far a run must exceed twice the previous one to end a crash loop, in seconds.
	recoveryMargin = 30
	// startRetry is the time in which a new pod may fail to start, in seconds. Registries throttle pulls, and
	// a Secret may be created just after its pod.
	startRetry = 60
)

// endedByReboot is the reason that the runtime reports for a container that was running when its node went down.
const endedByReboot = "Unknown"

func aboutPod(name Name, o *state.Object, container string, t Type, s Severity) Problem {
	return Problem{
		Type: t, Severity: s, Kind: state.KindPod, Namespace: name.Namespace, Name: name.Name, Container: container,
		Node: o.Pod.Node, Workload: o.Workload(name.Name),
	}
}

// active reports whether a pod should run, and its state is current. That of a pod on a failed node is
// outdated, and the node has its own entry.
func (f *Facts) active(o *state.Object) bool {
	return o.Deleting == 0 && !o.Pod.Finished() && !notReady(f.Nodes[o.Pod.Node])
}

func specOf(o *state.Object, container string) state.Container {
	if i := slices.IndexFunc(o.Pod.Spec.Containers, func(c state.Container) bool { return c.Name == container }); i >= 0 {
		return o.Pod.Spec.Containers[i]
	}
	return state.Container{}
}

// limitOf returns a container's limit for a resource, or else that of its pod, or 0.
func limitOf(o *state.Object, container, resource string) float64 {
	return cmp.Or(specOf(o, container).Limits.Of(resource), o.Pod.Spec.Limits.Of(resource))
}

// failingPods finds the containers that crash or cannot start. A pod without any may be pending for another reason.
func failingPods(f *Facts) (all []Problem) {
	for name, o := range f.Pods {
		before := len(all)
		for i := range o.Pod.Containers {
			c := &o.Pod.Containers[i]
			if p, ok := cannotStart(f.Now, name, o, c); ok {
				all = append(all, p)
			} else if crashLooping(f.Now, o, c) {
				all = append(all, crashLoop(name, o, c))
			}
		}
		if len(all) == before && o.Pod.Phase == "Pending" {
			if p, ok := pending(f.Now, name, o); ok && !f.explainsPending(&p) {
				all = append(all, p)
			}
		}
		if len(all) > before && !f.active(o) { // Checking this last spares healthy pods the search for their node.
			all = all[:before]
		}
	}
	return all
}

// InCrashLoop reports whether the container of a pod is in a crash loop at a time, in Unix seconds.
func InCrashLoop(now int64, pod *state.Object, container string) bool {
	return pod.Deleting == 0 && !pod.Pod.Finished() && crashLooping(now, pod, statusOf(pod, container))
}

// crashLooping reports whether a container is in a crash loop. The kubelet reports one only while the
// container waits, not while it runs or has just ended. A run that vanished may have had any length.
func crashLooping(now int64, o *state.Object, c *state.ContainerStatus) bool {
	switch last := cmp.Or(c.Terminated, c.Last); {
	case c.Waiting == "CrashLoopBackOff":
		return c.Restarts > 0
	case c.Waiting == "RunContainerError":
		return true
	case c.Restarts < loopRestarts, last == nil, last.Unknown(), last.Reason == endedByReboot, length(last) >= stableRun:
		return false
	case c.Terminated != nil:
		role, policy := specOf(o, c.Name).Role, cmp.Or(o.Pod.Spec.RestartPolicy, "Always")
		return role == state.Sidecar || last.ExitCode != 0 && policy != "Never" || role == state.Main && policy == "Always"
	default: // A container that clearly outlasts its previous run has recovered.
		return c.Running != 0 && now-c.Running < min(2*length(last)+recoveryMargin, stableRun)
	}
}

// length returns the length of a run in seconds. A container that failed to start has no start time.
func length(t *state.Termination) int64 {
	if t.Started <= 0 {
		return 0
	}
	return t.Finished - t.Started
}

func crashLoop(name Name, o *state.Object, c *state.ContainerStatus) Problem {
	p := aboutPod(name, o, c.Name, CrashLoop, Critical)
	what := "Container"
	if specOf(o, c.Name).Role == state.Init {
		what = "Init container"
	}
	last := cmp.Or(c.Terminated, c.Last)
	if last != nil {
		p.Reason = last.Reason
	}
	p.Detail = fmt.Sprintf("%s %s keeps %s, and has been restarted %s.", what, c.Name, howEnding(last), times(int(c.Restarts)))
	p.weight = float64(c.Restarts)
	return p
}

// startError is the reason of a run whose command the runtime could not execute. The runtime makes up its exit code.
const startError = "StartError"

// howEnding returns a phrase such as "exiting with code 1". The termination may be nil.
func howEnding(t *state.Termination) string {
	switch {
	case t == nil:
		return "failing"
	case t.Reason == state.OOMKilled:
		return "being killed for lack of memory"
	case t.Reason == startError:
		return "failing to start (its events have the cause)"
	default:
		return fmt.Sprint("exiting with code ", t.ExitCode)
	}
}

func times(n int) string {
	if n == 1 {
		return "once"
	}
	return obs.Count(n, "time")
}

// whyNotStarted returns a clause that explains why a container cannot start, or "" if it does not wait for such a reason.
func whyNotStarted(o *state.Object, c *state.ContainerStatus) string {
	if c.Waiting == "" {
		return ""
	}
	image := cmp.Or(specOf(o, c.Name).Image, c.Image)
	switch {
	case strings.Contains(c.Waiting, "Image"), c.Waiting == "RegistryUnavailable":
		return "its image " + image + " is not available"
	case c.Waiting == "SignatureValidationFailed":
		return "its image " + image + " has no valid signature"
	case c.Waiting == "CreateContainerConfigError":
		return "its configuration is invalid or needs a missing Secret or ConfigMap"
	case strings.HasPrefix(c.Waiting, "CreateContainer"):
		return "the runtime fails to create it"
	default:
		return ""
	}
}

func cannotStart(now int64, name Name, o *state.Object, c *state.ContainerStatus) (Problem, bool) {
	why := whyNotStarted(o, c)
	if why == "" || now-max(o.Created, o.Pod.Started) < startRetry {
		return Problem{}, false
	}
	p := aboutPod(name, o, c.Name, CannotStart, Critical)
	p.Reason, p.Detail = c.Waiting, fmt.Sprintf("Container %s cannot start, because %s.", c.Name, why)
	return p, true
}

// pending returns the problem of a pending pod that has waited too long, and not on purpose.
func pending(now int64, name Name, o *state.Object) (Problem, bool) {
	scheduled := state.ConditionOf(o.Pod.Conditions, "PodScheduled")
	p := aboutPod(name, o, "", Pending, Warning)
	if o.Pod.Node == "" {
		p.Since, p.Reason, p.Detail = o.Created, scheduled.Reason, "The pod is waiting for a node."
		if p.Reason == "Unschedulable" {
			p.Detail = "The scheduler finds no node for the pod."
		}
	} else {
		p.Since = scheduledAt(o)
		p.Detail = cmp.Or(awaitedInit(o), "The pod has a node, but its containers have not started.")
		for _, c := range o.Pod.Containers {
			p.Reason = cmp.Or(p.Reason, c.Waiting)
		}
	}
	p.weight = float64(now - p.Since)
	return p, now-p.Since >= patience && !health.IsHeldBack(o)
}

// scheduledAt returns when a pod got its node, in Unix seconds.
func scheduledAt(o *state.Object) int64 {
	return max(o.Created, state.ConditionOf(o.Pod.Conditions, "PodScheduled").Since)
}

// awaitedInit returns a sentence about a pod's running init container, or "" if there is none.
func awaitedInit(o *state.Object) string {
	for _, c := range o.Pod.Containers {
		if c.Running != 0 && specOf(o, c.Name).Role == state.Init {
			return "The pod is waiting for its init container " + c.Name + "."
		}
	}
	return ""
}
